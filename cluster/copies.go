package cluster

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A log entry stores a limited number of copies for topics. The node proposes again what the state machine has put off, so clients
// do not notice.

// proposeWhole is proposeAlone until nothing of a command is left.
func (n *Node) proposeWhole(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	for {
		result, err := n.prober.Propose(ctx, c, n.proposeAlone)
		sent := result.GetSend()
		if result.GetError().GetCode() != errcode.TooManyCopies && sent.GetError().GetCode() != errcode.TooManyCopies {
			return result, err
		}
		if fsm.HasChanged(sent) {
			return n.sendRest(ctx, c, result)
		}
	}
}

// sendRest sends the messages of a batch that its first command has left, and returns the result for all. The idempotency key of
// the rest follows from that of the batch. A retry of the client gets the stored first result, and so finds the same rest.
func (n *Node) sendRest(ctx context.Context, c *fsmpb.Command, first *fsmpb.Result) (*fsmpb.Result, error) {
	send, sent := c.GetSendMessage(), first.GetSend()
	done := int(sent.Stored) + len(sent.Exceptions)
	rest := &fsmpb.SendMessage{Queue: send.Queue, Messages: send.Messages[done:], NeedsKeys: send.NeedsKeys}
	if key := send.IdempotencyKey; key != nil {
		rest.IdempotencyKey = &fsmpb.IdempotencyKey{Key: keyOfRest(key.Key, len(rest.Messages)), RequestHash: key.RequestHash}
	}
	later, err := n.proposeWhole(ctx, &fsmpb.Command{Principal: c.Principal, Op: &fsmpb.Command_SendMessage{SendMessage: rest}})
	if failure, ok := errors.AsType[*errcode.Error](err); ok {
		return nil, orUnknown(failure, true) // a part has been sent
	}
	whole := &fsmpb.SendResult{Queue: sent.Queue, First: sent.First, Error: later.GetSend().GetError(), Exceptions: slices.Clone(sent.Exceptions)}
	whole.Numbers = slices.Concat(storedNumbers(sent, done), storedNumbers(later.GetSend(), len(rest.Messages)))
	whole.Stored = uint32(len(whole.Numbers))
	for _, e := range later.GetSend().GetExceptions() {
		whole.Exceptions = append(whole.Exceptions, &fsmpb.SendException{Index: e.Index + uint32(done), Duplicate: e.Duplicate, Error: e.Error})
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: whole}, Replayed: later.Replayed}, nil
}

// keyOfRest returns the idempotency key for the last messages of a batch. Keys of clients contain no NUL.
func keyOfRest(key string, messages int) string {
	ofClient, _, _ := strings.Cut(key, "\x00")
	return ofClient + "\x00" + strconv.Itoa(messages)
}

func storedNumbers(sent *fsmpb.SendResult, count int) (numbers []uint64) {
	for _, m := range fsm.SentMessages(sent, count) {
		if m.Error == nil && !m.Duplicate {
			numbers = append(numbers, m.Number)
		}
	}
	return numbers
}

func isPutOff(r *fsmpb.OperationResult) bool {
	code := r.Error.GetCode()
	return code == errcode.TooManyCopies || code == errcode.NeedsContent || code == errcode.TooEarly
}

// rest returns the operations of a part that these results have put off. When they are done, so is the whole part.
func (p part) rest(results []*fsmpb.OperationResult, doubt bool) part {
	rest, places := &fsmpb.Part{Session: p.Session, LowestOpen: p.LowestOpen, Queue: p.Queue}, []int{}
	for i, o := range p.Operations {
		if isPutOff(results[i]) {
			rest.Operations, places = append(rest.Operations, o), append(places, i)
		}
	}
	return part{Part: rest, bytes: p.bytes, alone: p.alone, deadline: p.deadline, done: func(later []*fsmpb.OperationResult, laterDoubt bool, err *errcode.Error) {
		if err != nil {
			unknown := doubt || laterDoubt || len(places) < len(results)
			p.done(nil, unknown, orUnknown(err, unknown))
			return
		}
		for i, place := range places {
			results[place] = later[i]
		}
		p.done(results, doubt || laterDoubt, nil)
	}}
}
