package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// ReturnMessage returns a message, or starts a task that returns those of a filter.
func (h *Handlers) ReturnMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.ReturnRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if task, err := in.Task(in.MessageName); err != nil {
		return nil, err
	} else if task != nil {
		return h.startReturns(ctx, r, task, &in.MessageReturn)
	}
	returned, err := h.returnNamed(ctx, r, []wire.MessageReturn{in.MessageReturn}, func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	if err := in.Failure(returned[0].GetError()); err != nil {
		return nil, err
	}
	return wire.ReturnedMessageOf(returned[0]), nil
}

// ReturnMessageBatch returns several messages.
func (h *Handlers) ReturnMessageBatch(ctx context.Context, r *api.Request) (any, error) {
	ids, entries, err := readBatch[wire.ReturnEntry](h, r)
	if err != nil {
		return nil, err
	}
	returns := make([]wire.MessageReturn, len(entries))
	for i, e := range entries {
		returns[i] = e.MessageReturn
	}
	returned, err := h.returnNamed(ctx, r, returns, wire.EntryField)
	if err != nil {
		return nil, err
	}
	var out wire.BatchResponse
	for i, m := range returned {
		now := wire.ReturnedMessageOf(m)
		success := wire.BatchSuccess{ID: ids[i], MessageID: now.MessageID, State: now.State, Until: now.Until, Queue: now.Queue, Warnings: now.Warnings}
		out.Add(success, returns[i].Failure(m.GetError()))
	}
	return out, nil
}

// returnNamed proposes all returns as one command. It returns a result for each of them. field
// returns the name of a field for error messages.
func (h *Handlers) returnNamed(ctx context.Context, r *api.Request, returns []wire.MessageReturn, field func(i int, name string) string) ([]*fsmpb.ReturnedMessage, error) {
	names := make([]wire.MessageName, len(returns))
	command := &fsmpb.ReturnMessage{Queue: r.Queue}
	errorBytes, children, childBytes, stepBytes, outputBytes := 0, 0, 0, 0, 0
	for i, m := range returns {
		one, err := m.Encode(func(name string) string { return field(i, name) }, h.Node)
		if err != nil {
			return nil, err
		}
		if err := wire.CheckWorker(one.Wait.GetRollback(), wire.KnowsRollbacks(r.HTTP.Header)); err != nil {
			return nil, err
		}
		if one.Restart != nil && len(returns) > 1 {
			return nil, apierror.Invalid(field(i, "Restart"), "not be given in a batch. Use ReturnMessage")
		}
		if m.Key != "" && (m.Rerun || m.Body != nil) { // a dead or finished job may have given up its key
			m.Ended = true
		}
		names[i], command.Returns = m.MessageName, append(command.Returns, one)
		errorBytes, childBytes = errorBytes+len(one.Error), childBytes+m.Wait.Size()+len(one.GetBody())
		for _, name := range slices.Concat(one.Redo, one.RedoCalls) {
			stepBytes += len(name)
		}
		stepBytes += len(one.Wait.GetProgress()) + one.Wait.GetRollback().SizeVT() + one.Unread.SizeVT()
		outputBytes += len(one.Output.GetText())
		if children += len(one.Wait.GetChildren()); children > limits.MaxBatchEntries {
			return nil, apierror.Invalid("Entries", "have at most %d children together", limits.MaxBatchEntries)
		}
	}
	if err := cmp.Or(wire.CheckSize(childBytes), wire.CheckOutputBytes(outputBytes)); err != nil {
		return nil, err
	}
	if errorBytes > limits.MaxMessageBytes {
		return nil, apierror.Invalid("Entries", "have at most %d bytes of Error together; these have %d", limits.MaxMessageBytes, errorBytes)
	}
	if stepBytes > 0 && errorBytes+stepBytes > limits.MaxMessageBytes {
		return nil, apierror.Invalid("Entries", "have at most %d bytes of Error, Redo and Wait.Progress together", limits.MaxMessageBytes)
	}
	receipts, err := h.named(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, receipt := range receipts {
		command.Returns[i].Receipt = receipt
	}
	returned, err := proposeReturns(ctx, r, command, keyOfReturns(r, names))
	if err != nil {
		return nil, err
	}
	if !r.Replayed {
		h.Metrics.ReturnedMessages(command.Returns, returned)
	}
	return returned, nil
}

// returnKeyHeader makes the retry of a return safe. Returns must ignore wire.IdempotencyHeader, because
// programs may send the same value with returns that should each take effect.
const returnKeyHeader = "Return-Idempotency-Key"

// keyOfReturns returns the idempotency key of a request, or "" if it needs none. A receipt handle
// prevents a second effect by itself, but a return by ID or key acts on whatever state the job has.
func keyOfReturns(r *api.Request, names []wire.MessageName) string {
	byOperator := func(name wire.MessageName) bool { return name.Handle == "" }
	if !slices.ContainsFunc(names, byOperator) {
		return ""
	}
	return r.HTTP.Header.Get(returnKeyHeader)
}

// keyOfCommand joins a client's key with the content of a command, because one request can need
// several commands.
func keyOfCommand(key string, command *fsmpb.ReturnMessage) *fsmpb.IdempotencyKey {
	encoded, _ := command.MarshalVT() // never fails
	h := sha256.New()
	wire.AddToHash(h, []byte(key))
	wire.AddToHash(h, encoded)
	sum := h.Sum(nil)
	return &fsmpb.IdempotencyKey{Key: "return\x00" + hex.EncodeToString(sum[:16]), RequestHash: sum[16:]}
}

// proposeReturns returns one result for each return of the command. One log entry moves a limited number
// of messages, so it proposes the others again.
func proposeReturns(ctx context.Context, r *api.Request, command *fsmpb.ReturnMessage, key string) ([]*fsmpb.ReturnedMessage, error) {
	returned := make([]*fsmpb.ReturnedMessage, len(command.Returns))
	waits := func(i int) bool {
		return returned[i] == nil || returned[i].GetError().GetCode() == errcode.TooManyMoves
	}
	for left := len(returned); left > 0; {
		next := &fsmpb.ReturnMessage{Queue: command.Queue}
		for i, one := range command.Returns {
			if waits(i) {
				next.Returns = append(next.Returns, one)
			}
		}
		if key != "" {
			next.IdempotencyKey = keyOfCommand(key, next)
		}
		result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: next}})
		if e, ok := errors.AsType[*errcode.Error](err); ok && left < len(returned) {
			e.Unknown = true // the others have returned
		}
		if err != nil {
			return nil, err
		}
		r.Replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY
		results := result.GetReturn().GetMessages()
		if err := apierror.CheckResults(len(results), len(next.Returns)); err != nil {
			return nil, err
		}
		left = 0
		for i := range returned {
			if !waits(i) {
				continue
			}
			if returned[i], results = results[0], results[1:]; waits(i) {
				left++
			}
		}
	}
	return returned, nil
}
