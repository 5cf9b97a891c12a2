// Package dryrun lets package clienttest run a job by the rules of a worker, which package client does not export.
package dryrun

import (
	"context"
	"errors"
)

// Outcome is what a worker would tell the cluster about an attempt. Its types of package client are any.
type Outcome struct {
	Err       error
	Return    any      // client.ReturnOptions, if there is an error or a wait
	Again     bool     // the run has ended with a saved step or a wait
	Saved     any      // []client.StepEntry
	Hashes    []string // of the children of a call
	Meta      string   // likewise
	Result    string
	Progress  []string
	Output    string
	FollowUps any // []client.FollowUp

	Sent      any    // []client.FollowUp, from the saved steps
	Stoppable bool   // a stop can end the wait
	ReplayMs  int64  // how long the run had lasted when it asked for the wait
	Stopped   bool   // the job has returned its stop, which is in Err
	Restart   string // the new body; empty: the run has not ended with a restart
	Unread    []int  // the positions of the signals that a restart keeps, counted from 1
	RollsBack bool   // Err is a cause for a rollback
	Pause     string // the client.PauseScope of the attempt so far
}

// ErrStopped is the answer of a Cluster whose job is cancelled, whatever the handler does.
var ErrStopped = errors.New("the job was stopped")

// Cluster has the decisions that a worker leaves to the nodes. Its calls never overlap, and an error
// ends the run.
type Cluster interface {
	Restarts() int64
	// BeginStep is called at least once before the function of a step.
	BeginStep(name string) error
	// SaveOptions takes the options of a try or call. onRollback is a *client.FollowUp.
	SaveOptions(name string, isCall bool, onRollback any, commit bool, replayMs int64) error
}

// Run takes a client.Delivery and the function for its job.
type Run func(ctx context.Context, delivery, job any) Outcome

// NewAttempt returns the function for all runs of one attempt. Package client sets it.
var NewAttempt func(Cluster) Run

// IsDecision reports whether the error of a child job is its GiveUp. Package client sets it.
var IsDecision func(error) bool
