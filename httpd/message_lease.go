package httpd

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// visibilityChange sets when a lease expires.
type visibilityChange struct {
	Handle            string     `json:"ReceiptHandle"`
	VisibilityTimeout integer    `json:"VisibilityTimeout"`
	Progress          *string    `json:"Progress"`
	Step              *savedStep `json:"Step"`
}

// change validates the request. The receipt is added later. field returns the name of a field for error messages.
func (c *visibilityChange) change(field func(name string) string) (*fsmpb.VisibilityChange, error) {
	most := int64(fsm.MaxVisibilityTimeout.Seconds())
	if !c.VisibilityTimeout.given {
		return nil, invalid(field("VisibilityTimeout"), "be given: a whole number of seconds from 0 to %d", most)
	}
	if c.Progress != nil && len(*c.Progress) > fsm.MaxProgressBytes {
		return nil, invalid(field("Progress"), "be at most %d bytes; this one has %d", fsm.MaxProgressBytes, len(*c.Progress))
	}
	seconds, err := c.VisibilityTimeout.between(field("VisibilityTimeout"), 0, most, 0)
	out := &fsmpb.VisibilityChange{VisibilityTimeoutS: uint32(seconds), Progress: c.Progress}
	if err == nil && c.Step != nil {
		out.Step, err = c.Step.encode(field("Step."))
	}
	return out, err
}

// visibilityRequest is the JSON of ChangeMessageVisibility.
type visibilityRequest struct {
	Action string `json:"Action"`
	visibilityChange
}

func (s *Server) changeMessageVisibility(ctx context.Context, r *request) (any, error) {
	var in visibilityRequest
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	rejected, err := s.changeVisibility(ctx, r, []visibilityChange{in.visibilityChange}, func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	if err := fsm.ErrorOf(rejected[0]); err != nil {
		return nil, err
	}
	return statement{"Visibility timeout changed successfully"}, nil
}

type visibilityEntry struct {
	entry
	visibilityChange
}

func (s *Server) changeMessageVisibilityBatch(ctx context.Context, r *request) (any, error) {
	ids, entries, err := readBatch[visibilityEntry](s, r)
	if err != nil {
		return nil, err
	}
	changes := make([]visibilityChange, len(entries))
	for i, e := range entries {
		changes[i] = e.visibilityChange
	}
	rejected, err := s.changeVisibility(ctx, r, changes, entryField)
	if err != nil {
		return nil, err
	}
	return batchResponseOf(ids, rejected), nil
}

// changeVisibility proposes all changes as one command. It returns an error for each change, with
// an empty code if it succeeded. field returns the name of a field for error messages.
func (s *Server) changeVisibility(ctx context.Context, r *request, changes []visibilityChange, field func(i int, name string) string) ([]*fsmpb.Error, error) {
	handles := make([]string, len(changes))
	command := &fsmpb.ChangeVisibility{Queue: r.queue}
	stepBytes := 0
	for i, c := range changes {
		if err := required(field(i, "ReceiptHandle"), c.Handle); err != nil {
			return nil, err
		}
		change, err := c.change(func(name string) string { return field(i, name) })
		if err != nil {
			return nil, err
		}
		handles[i] = c.Handle
		command.Changes = append(command.Changes, change)
		stepBytes += len(change.Step.GetValue()) + len(change.Step.GetError())
	}
	if stepBytes > fsm.MaxMessageBytes {
		return nil, invalid("Entries", "have at most %d bytes of Step.Value and Step.Error together; these have %d",
			fsm.MaxMessageBytes, stepBytes)
	}
	receipts, err := s.receipts(ctx, handles)
	if err != nil {
		return nil, err
	}
	for i, receipt := range receipts {
		command.Changes[i].Receipt = receipt
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: command}})
	if err != nil {
		return nil, err
	}
	rejected := result.GetChangeVisibility().GetErrors()
	if err := checkResults(len(rejected), len(changes)); err != nil {
		return nil, err
	}
	for i, change := range command.Changes {
		if rejected[i].GetCode() == "" {
			s.metrics.saved(change.Step)
		}
	}
	return rejected, nil
}

// deletion is the JSON of DeleteMessage.
type deletion struct {
	actionRequest
	messageName
	selection
	jobResult
	Send     followUps `json:"Send"`
	Overflow bool      `json:"Overflow,case:strict"` // follow-up jobs may fill a queue to twice its max_length
	Unread   positions `json:"UnreadSignals,case:strict"`
}

// jobResult is what a worker stores with a job that it deletes.
type jobResult struct {
	Result string `json:"Result,case:strict"`
}

// checkResult validates the result of the message with this name. prefix precedes field names in error messages.
func (j jobResult) checkResult(prefix string, name messageName) error {
	switch {
	case j.Result != "" && name.Handle == "":
		return invalid(prefix+"Result", "be given only with ReceiptHandle, because only the worker of a job has its result")
	case len(j.Result) > fsm.MaxResultBytes:
		return invalid(prefix+"Result", "be at most %d bytes; this one has %d. Store a large result elsewhere, and return its address", fsm.MaxResultBytes, len(j.Result))
	}
	return nil
}

// resultsOf returns the field results of a command. It is empty if all of them are, so that such commands work at every level.
func resultsOf(results ...string) []string {
	if !slices.ContainsFunc(results, func(r string) bool { return r != "" }) {
		return nil
	}
	return results
}

func (s *Server) deleteMessage(ctx context.Context, r *request) (any, error) {
	var in deletion
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	in.preferHandle()
	if err := in.checkResult("", in.messageName); err != nil {
		return nil, err
	}
	if task, err := in.task(in.messageName); err != nil {
		return nil, err
	} else if task != nil && len(in.Send) > 0 {
		return nil, invalid("Send", "not be given with Filter, because follow-up jobs belong to one message")
	} else if task != nil {
		return s.startTask(ctx, r, task)
	}
	if err := in.check(func(name string) string { return name }); err != nil {
		return nil, err
	}
	if len(in.Send) > 0 {
		return s.deleteAndSend(ctx, r, &in)
	}
	rejected, err := s.deleteNamed(ctx, r, []messageName{in.messageName}, resultsOf(in.Result))
	if err != nil {
		return nil, err
	}
	if err := fsm.ErrorOf(rejected[0]); err != nil {
		return nil, err
	}
	return statement{"Message deleted successfully"}, nil
}

// deleteNamed proposes all deletes as one command. It returns an error for each message, with an
// empty code if the message was deleted.
func (s *Server) deleteNamed(ctx context.Context, r *request, names []messageName, results []string) ([]*fsmpb.Error, error) {
	receipts, err := s.named(ctx, names)
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: r.queue, Receipts: receipts, Results: results}},
	})
	if err != nil {
		return nil, err
	}
	rejected := result.GetDelete().GetErrors()
	s.metrics.deletedMessages(rejected)
	return rejected, checkResults(len(rejected), len(names))
}

// receipts decodes receipt handles. An invalid or empty handle becomes an empty receipt. The state machine
// rejects it after it has checked the caller and the queue.
func (s *Server) receipts(ctx context.Context, handles []string) ([]*fsmpb.Receipt, error) {
	keys, err := s.auth.Keys(ctx)
	if err != nil {
		return nil, err
	}
	receipts := make([]*fsmpb.Receipt, len(handles))
	coder, fresh := fsm.NewReceipts(keys.GetReceiptKey()), false
	for i, h := range handles {
		receipt, ok := coder.Decode(h)
		if !ok && !fresh && h != "" {
			// This node may have an old copy of the key.
			if keys, err = s.auth.LeaderKeys(ctx); err != nil {
				return nil, err
			}
			coder, fresh = fsm.NewReceipts(keys.GetReceiptKey()), true
			receipt, ok = coder.Decode(h)
		}
		if !ok {
			receipt = &fsmpb.Receipt{}
		}
		receipts[i] = receipt
	}
	return receipts, nil
}
