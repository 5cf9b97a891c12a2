// Package apphook has what the packages app, client and clienttest share without exporting it.
package apphook

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Queues is the context key for the []string of queues that the worker of an App runs.
type Queues struct{}

// SharedSlots is the context key for the int of jobs that the worker of an App runs at a time,
// apart from its batches. 0 means no common limit.
type SharedSlots struct{}

// BatchOf is the context key for the Batch of a queue.
type BatchOf string

// Batch tells a worker how to form batches.
type Batch struct {
	Size, Concurrency int
	Wait              time.Duration
	ByGroup           bool
}

// Deployed is the response of the node's planner.
type Deployed struct {
	Changes    []string `json:"changes"`
	Notes      []string `json:"notes"`
	Ready      []string `json:"ready"`
	Undeclared []struct {
		Name string `json:"name"`
	} `json:"undeclared"`
}

// NoSchedules is a context key. With any value, an App creates no schedule.
type NoSchedules struct{}

// Bound has each *app.App as a key while it is bound to a test node.
var Bound sync.Map

// Replaying is a context key. With any value, no client writes.
type Replaying struct{}

// IsReplay reports whether ctx belongs to a handler that App.Check replays.
func IsReplay(ctx context.Context) bool { return ctx.Value(Replaying{}) != nil }

// ErrHangs is the error of a Replay whose handler has not returned in time.
var ErrHangs = errors.New("hangs outside its steps")

// Package client sets these functions. Its types are any.
var (
	// Fatal is client.GiveUp without a rollback.
	Fatal func(error) error
	// BadCompensation returns a client.StepOption with which a new step or call is invalid.
	BadCompensation func(error) any
	// Claim ends the run of a client.Delivery without a key, and lets the cluster apply the declared one.
	// It returns nil if the handler can run.
	Claim func(d any, key func() string, ifExists string, debounce time.Duration) error
	// ForbidSteps marks a client.Delivery as part of a batch.
	ForbidSteps func(any)
	// ShareError returns the error for each job of a batch whose function has failed.
	ShareError func(err error, jobs int) error
	// PausesGroup reports whether an error has a client.PauseGroup.
	PausesGroup func(error) bool
	// NeedsReplay reports whether a client.Peeked has a wait or an entry that a replay must reach.
	NeedsReplay func(peeked any) bool
	// Replay returns what a handler does wrong with a client.Peeked, whose Queue must be set.
	Replay func(ctx context.Context, peeked, handler any) error
	// Post sends a request of a *client.Client that is safe to repeat. Every response of a node contains expect.
	Post func(ctx context.Context, c any, path string, in, out any, expect string) error
	// Deploy sends a request of a *client.Client to the node's planner.
	Deploy func(ctx context.Context, c, request any) (Deployed, error)
	// SendInBatches sends a []client.Message of any size with a *client.Client, and returns a []client.EntryResult.
	SendInBatches func(ctx context.Context, c any, queue string, messages any) (any, error)
	// ReadOnly returns a copy of a *client.Client that rejects all writes.
	ReadOnly func(any) any
	// SendWith checks and traces a client.Message, and gives its JSON to store. c can be a nil pointer.
	SendWith func(ctx context.Context, c any, queue string, m any, store func([]byte) error) error
)

// WorkedQueues returns the queues for which an *app.App has handlers. Package app sets it.
var WorkedQueues func(app any) []string
