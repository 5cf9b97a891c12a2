package job

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// ChangeMessageVisibility changes the lease of a message, and can save a step.
func (h *Handlers) ChangeMessageVisibility(ctx context.Context, r *api.Request) (any, error) {
	var in wire.VisibilityRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	changed, err := h.changeVisibility(ctx, r, []wire.VisibilityChange{in.VisibilityChange}, func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	if err := errcode.Of(changed.Errors[0]); err != nil {
		return nil, err
	}
	out := deletedMessageOf(changed) // a step has sends and warnings, too
	out.Statement = api.Statement{Message: "Visibility timeout changed successfully"}
	out.Interrupt = len(changed.Interrupt) > 0
	return out, nil
}

// ChangeMessageVisibilityBatch changes several leases with one command.
func (h *Handlers) ChangeMessageVisibilityBatch(ctx context.Context, r *api.Request) (any, error) {
	ids, entries, err := readBatch[wire.VisibilityEntry](h, r)
	if err != nil {
		return nil, err
	}
	changes := make([]wire.VisibilityChange, len(entries))
	for i, e := range entries {
		if len(e.Send) > 0 {
			return nil, apierror.Invalid(wire.EntryField(i, "Send"), "not be given in a batch. Use ChangeMessageVisibility")
		}
		changes[i] = e.VisibilityChange
	}
	changed, err := h.changeVisibility(ctx, r, changes, wire.EntryField)
	if err != nil {
		return nil, err
	}
	var out wire.BatchResponse
	for i, e := range changed.Errors {
		interrupt := slices.Contains(changed.Interrupt, uint32(i))
		out.Add(wire.BatchSuccess{ID: ids[i], Warnings: wire.WarningsOf(changed.Warnings, i), Interrupt: interrupt}, errcode.Of(e))
	}
	return out, nil
}

// changeVisibility proposes all changes as one command. It returns an error for each change, with
// an empty code if it succeeded. field returns the name of a field for error messages.
func (h *Handlers) changeVisibility(ctx context.Context, r *api.Request, changes []wire.VisibilityChange, field func(i int, name string) string) (*fsmpb.DeleteResult, error) {
	handles := make([]string, len(changes))
	command := &fsmpb.ChangeVisibility{Queue: r.Queue}
	stepBytes, outputBytes := 0, 0
	for i, c := range changes {
		if err := decode.Required(field(i, "ReceiptHandle"), c.Handle); err != nil {
			return nil, err
		}
		change, err := c.Change(func(name string) string { return field(i, name) }, h.Node)
		if err != nil {
			return nil, err
		}
		if err := wire.CheckWorker(change.Rollback, wire.KnowsRollbacks(r.HTTP.Header)); err != nil {
			return nil, err
		}
		handles[i] = c.Handle
		command.Changes = append(command.Changes, change)
		stepBytes += len(change.Step.GetValue()) + len(change.Step.GetError()) + len(change.Try.GetError()) + change.Rollback.SizeVT()
		outputBytes += len(change.Output.GetText())
	}
	if err := wire.CheckOutputBytes(outputBytes); err != nil {
		return nil, err
	}
	if stepBytes > limits.MaxMessageBytes {
		return nil, apierror.Invalid("Entries", "have at most %d bytes of Step.Value and Step.Error together; these have %d",
			limits.MaxMessageBytes, stepBytes)
	}
	receipts, err := h.receipts(ctx, handles)
	if err != nil {
		return nil, err
	}
	for i, receipt := range receipts {
		command.Changes[i].Receipt = receipt
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: command}})
	if err != nil {
		return nil, err
	}
	rejected := result.GetChangeVisibility().GetErrors()
	if err := apierror.CheckResults(len(rejected), len(changes)); err != nil {
		return nil, err
	}
	for i, change := range command.Changes {
		if rejected[i].GetCode() == "" {
			h.Metrics.Saved(change.Step)
		}
	}
	for _, one := range result.GetChangeVisibility().GetSent() {
		h.Metrics.Sent.Add(float64(one.GetStored()))
	}
	return result.GetChangeVisibility(), nil
}

// DeleteMessage deletes a message, or starts a task that deletes those of a filter.
func (h *Handlers) DeleteMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.Deletion
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if in.Handle != "" { // the original API has no MessageId here, so a program may send it along
		in.MessageID = ""
	}
	if err := in.CheckResult("", in.MessageName); err != nil {
		return nil, err
	}
	cancel, err := in.Cancel()
	if err != nil {
		return nil, err
	}
	output, err := in.Output.Encode("Output", in.Handle)
	if err != nil {
		return nil, err
	}
	if task, err := in.Task(in.MessageName); err != nil {
		return nil, err
	} else if task != nil && len(in.Send) > 0 {
		return nil, apierror.Invalid("Send", "not be given with Filter, because follow-up jobs belong to one message")
	} else if task != nil {
		task.Cancel = cancel
		return h.startTask(ctx, r, task)
	}
	if err := in.CheckDelete(func(name string) string { return name }); err != nil {
		return nil, err
	}
	if len(in.Send) > 0 {
		return h.deleteAndSend(ctx, r, &in, cancel, output)
	}
	command := &fsmpb.DeleteMessage{
		Results: wire.ResultsOf(in.Result), UnreadSignals: in.Unread, AllRead: in.Unread.IsEmptyList(), Cancel: cancel, Output: output,
	}
	deleted, err := h.deleteNamed(ctx, r, []wire.MessageName{in.MessageName}, command)
	if err != nil {
		return nil, err
	}
	if err := errcode.Of(deleted.Errors[0]); err != nil {
		return nil, err
	}
	return deletedMessageOf(deleted), nil
}

// deleteNamed adds the queue and the messages to a command, and proposes it. The result has an
// error for each message, with an empty code if the message was deleted.
func (h *Handlers) deleteNamed(ctx context.Context, r *api.Request, names []wire.MessageName, command *fsmpb.DeleteMessage) (*fsmpb.DeleteResult, error) {
	receipts, err := h.named(ctx, names)
	if err != nil {
		return nil, err
	}
	command.Queue, command.Receipts = r.Queue, receipts
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: command}})
	if err != nil {
		return nil, err
	}
	rejected := result.GetDelete().GetErrors()
	h.Metrics.DeletedMessages(rejected)
	return result.GetDelete(), apierror.CheckResults(len(rejected), len(names))
}

// receipts decodes receipt handles. An invalid or empty handle becomes an empty receipt. The state machine
// rejects it after it has checked the caller and the queue.
func (h *Handlers) receipts(ctx context.Context, handles []string) ([]*fsmpb.Receipt, error) {
	keys, err := h.Auth.Keys(ctx)
	if err != nil {
		return nil, err
	}
	receipts := make([]*fsmpb.Receipt, len(handles))
	coder, fresh := jobid.NewReceipts(keys.GetReceiptKey()), false
	for i, handle := range handles {
		receipt, ok := coder.Decode(handle)
		if !ok && !fresh && handle != "" {
			// This node may have an old copy of the key.
			if keys, err = h.Auth.LeaderKeys(ctx); err != nil {
				return nil, err
			}
			coder, fresh = jobid.NewReceipts(keys.GetReceiptKey()), true
			receipt, ok = coder.Decode(handle)
		}
		if !ok {
			receipt = &fsmpb.Receipt{}
		}
		receipts[i] = receipt
	}
	return receipts, nil
}

// DeletedMessage is the response to DeleteMessage.
type DeletedMessage struct {
	api.Statement
	Sent     []wire.SentMessage `json:"Sent,omitempty"` // for each follow-up job, in the same order
	Warnings []wire.Warning     `json:"Warnings,omitempty"`

	Interrupt bool `json:"Interrupt,omitzero"` // only for ChangeMessageVisibility: the job should end
}

func deletedMessageOf(r *fsmpb.DeleteResult) DeletedMessage {
	return DeletedMessage{Statement: api.Statement{Message: "Message deleted successfully"}, Sent: wire.SentFollowUps(r.Sent), Warnings: wire.WarningsOf(r.Warnings, 0)}
}

// deleteAndSend deletes a message and sends its follow-up jobs, or does nothing.
func (h *Handlers) deleteAndSend(ctx context.Context, r *api.Request, in *wire.Deletion, cancel *fsmpb.Cancel, output *fsmpb.Output) (any, error) {
	o, err := in.Send.Encode(in.MessageName, in.Result, h.Node)
	if err != nil {
		return nil, err
	}
	send := in.Send.Queued(o)
	key, err := o.Seal(r.HTTP.Header[wire.IdempotencyHeader], r.Action, h.Node)
	if err != nil {
		return nil, err
	}
	if err := h.Responses.Reserve(r.Ctx, r.Caller.ID, &r.Held, int64(len(send))*quota.MaxResultBytes); err != nil { // as in reserveEntries
		return nil, err
	}
	receipts, err := h.named(ctx, []wire.MessageName{in.MessageName})
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{
		DeleteMessage: &fsmpb.DeleteMessage{
			Queue: r.Queue, Receipts: receipts, Results: wire.ResultsOf(in.Result), Send: send, IdempotencyKey: key, Overflow: in.Overflow,
			UnreadSignals: in.Unread, AllRead: in.Unread.IsEmptyList(), Cancel: cancel, Output: output,
		},
	}})
	if err != nil {
		return nil, err
	}
	sent := result.GetDelete().GetSent()
	isUncommitted := len(sent) == 0 && len(result.GetDelete().GetErrors()) > 0 // the job is dead or rolled back instead
	if err := apierror.CheckResults(len(sent), len(send)); err != nil && !isUncommitted {
		return nil, err
	}
	if r.Replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.Replayed {
		h.Metrics.Replays.Inc()
	} else {
		h.Metrics.DeletedMessages(result.GetDelete().GetErrors())
		for _, one := range sent {
			h.Metrics.Sent.Add(float64(one.GetStored()))
		}
	}
	return deletedMessageOf(result.GetDelete()), nil
}

// DeleteMessageBatch deletes several messages with one command.
func (h *Handlers) DeleteMessageBatch(ctx context.Context, r *api.Request) (any, error) {
	var in wire.DeleteBatch
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	ids, names, err := in.Names()
	if err != nil {
		return nil, err
	}
	results, err := in.Results()
	if err != nil {
		return nil, err
	}
	if err := h.reserveEntries(r, ids); err != nil {
		return nil, err
	}
	deleted, err := h.deleteNamed(ctx, r, names, &fsmpb.DeleteMessage{Results: results})
	if err != nil {
		return nil, err
	}
	return wire.BatchResponseOf(ids, deleted.Errors, deleted.Warnings...), nil
}

// named returns the receipts of valid names. The receipt of an ID has only a number, and that of a key only the key and its group.
func (h *Handlers) named(ctx context.Context, names []wire.MessageName) ([]*fsmpb.Receipt, error) {
	handles := make([]string, len(names))
	for i, m := range names {
		handles[i] = m.Handle
	}
	receipts, err := h.receipts(ctx, handles)
	if err != nil {
		return nil, err
	}
	for i, m := range names {
		receipts[i].Version = m.Version
		switch {
		case m.MessageID != "":
			receipts[i].Number, _ = jobid.Parse(m.MessageID)
			receipts[i].Ended = m.Ended
		case m.Key != "":
			receipts[i].Key, receipts[i].Group, receipts[i].Ended = m.Key, m.Group, m.Ended
		}
	}
	return receipts, nil
}
