package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxUnmergedSends is the number of single sends under way up to which a node merges none. A merged send waits for the last
// command of its lane, which only pays under load.
const maxUnmergedSends = 4

// mergeable reports whether a command is a send that an operation of a merged command can replace.
func (n *Node) mergeable(ctx context.Context, c *fsmpb.Command) bool {
	send := c.GetSendMessage()
	if len(send.GetMessages()) != 1 || send.NeedsKeys && send.Messages[0].GetKey() == "" {
		return false
	}
	_, ends := ctx.Deadline()
	return ends
}

// proposeSend is Propose for a mergeable command. Its result has no queue ID if it was merged.
func (n *Node) proposeSend(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	defer n.merger.sends.Add(-1)
	if n.merger.sends.Add(1) <= maxUnmergedSends {
		return n.publishPace.propose(ctx, c)
	}
	var result *fsmpb.OperationResult
	send, done := c.GetSendMessage(), make(chan *errcode.Error, 1)
	deadline, _ := ctx.Deadline()
	operations := &fsmpb.Part{Queue: send.Queue, Operations: []*fsmpb.Operation{{Send: send.Messages[0], IdempotencyKey: send.IdempotencyKey}}}
	n.Merge(c.Principal, operations, false, deadline, func(results []*fsmpb.OperationResult, _ bool, err *errcode.Error) {
		if err == nil {
			result = results[0]
		}
		done <- err
	})
	if err := awaitPart(ctx, done); err != nil {
		return nil, err
	}
	whole := sendResultOf(result)
	return whole, errcode.Of(whole.Error)
}

// awaitPart returns the error of a part, or an unknown outcome if ctx ends first.
func awaitPart(ctx context.Context, done <-chan *errcode.Error) *errcode.Error {
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the command ends about now, and may know that nothing was applied
		select {
		case err := <-done:
			return err
		case <-time.After(2 * attemptGrace):
		}
	}
	return replica.OutcomeUnknown("the request has timed out")
}

// sendResultOf returns the result that a send would have as a command of its own.
func sendResultOf(r *fsmpb.OperationResult) *fsmpb.Result {
	sent := &fsmpb.SendResult{}
	switch code := r.Error.GetCode(); {
	case code == errcode.Forbidden, code == errcode.QueueNotFound, code == errcode.KeyReused: // not about the message
		return &fsmpb.Result{Error: r.Error}
	case code == errcode.QueueFull:
		sent.Error = r.Error
	case code != "" || r.Duplicate:
		sent.Exceptions = []*fsmpb.SendException{{Duplicate: r.Message, Error: r.Error}}
	default:
		sent.First, sent.Stored = r.Message, 1
	}
	result := &fsmpb.Result{Value: &fsmpb.Result_Send{Send: sent}}
	if r.Replayed {
		result.Replayed = fsmpb.Replayed_BY_IDEMPOTENCY_KEY
	}
	return result
}
