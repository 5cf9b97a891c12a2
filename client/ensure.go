package client

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
)

// EnsureQueue creates a queue unless it exists, so a program can call it at each start. For an existing queue, any
// right on it is enough. Its settings do not change, and Queue.Warning names the given ones that differ. Use
// UpdateQueue to change them. Queue.Warning also reports a DeadLetterQueue that does not exist yet.
//
// It fails with CodeQueueExists if the existing queue lacks one of the Topics, or is no topic despite Topic.
// It also fails if the queue is no limiter despite Limiter, or has a QueueDetails.Refusal.
func (c *Client) EnsureQueue(ctx context.Context, name string, s QueueSettings) (Queue, error) {
	declaration, err := c.declare(name, s)
	if err != nil {
		return Queue{}, err
	}
	result, err := c.deploy(ctx, map[string]any{"mode": "create", "queues": []jsontext.Value{declaration}})
	if err != nil {
		return Queue{}, err
	}
	q, err := c.Queue(ctx, name)
	if len(result.Changes) == 0 { // the notes about a new queue include its warning
		result.Notes = append(result.Notes, q.Warning)
	}
	q.Warning = strings.TrimSpace(strings.Join(result.Notes, " "))
	return q.Queue, err
}

// FillSet creates a set, calls fill to send its members, and seals it. A job that fans out with it can be retried at
// any point: FillSet continues an open set of that name, and skips fill if the set is sealed. Give each member a Key
// that contains the name, or a retry before the seal sends it twice.
//
// fill must use Send or SendBatch, because follow-up messages would come after the seal. FillSet fails with
// CodeSetExists if the set has another queue, or differs in whether it has a message. It replaces an expired set, but
// fails with CodeSetExpired while that has open members.
func (c *Client) FillSet(ctx context.Context, name string, s SetSettings, fill func() error) (Set, error) {
	set, err := c.ensureSet(ctx, name, s)
	if err != nil || set.Sealed {
		return set, err
	}
	if err := fill(); err != nil && !hasCode(err, CodeSetSealed) { // another run of the job was faster
		return set, err
	}
	return c.SealSet(ctx, name)
}

func (c *Client) ensureSet(ctx context.Context, name string, s SetSettings) (Set, error) {
	set, exists := c.CreateSet(ctx, name, s)
	if !hasCode(exists, CodeSetExists) {
		return set, exists
	}
	switch set, err := c.Set(ctx, name); {
	case err != nil:
		return Set{}, err
	case set.Queue != s.Queue || set.HasMessage != (s.Message != nil):
		return Set{}, exists
	case set.Status != "expired":
		return set, nil
	case set.Open > 0:
		return Set{}, entryError(CodeSetExpired, fmt.Sprintf("The set %s has expired. Try again when its %d open members have ended.", name, set.Open))
	}
	if _, err := c.DeleteSet(ctx, name); err != nil {
		return Set{}, err
	}
	return c.CreateSet(ctx, name, s)
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}
