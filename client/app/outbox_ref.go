package app

import (
	"cmp"
	"context"
	"encoding/json" // v1, like convert in outbox.go
	"errors"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// OutboxRef signals, stops or cancels the job of a key, but only if its transaction commits.
// Each call inserts a row, and "fastqueue relay" applies the rows of a key in their order.
type OutboxRef struct {
	queue   *queue
	id, key string
	tx      Tx
}

// ViaOutbox makes the calls of a Ref from ByKey a part of tx. It needs no node.
func (r Ref[Out]) ViaOutbox(tx Tx) OutboxRef { return OutboxRef{r.queue, r.ID, r.key, tx} }

// Signal is Ref.Signal. If the key has no job by then, the relay marks the row as rejected.
func (r OutboxRef) Signal(ctx context.Context, name string, value any) error {
	a, err := signalAction(name, value)
	if err != nil {
		return err
	}
	return r.insert(ctx, a)
}

// Stop is Ref.Stop. The relay needs --allow-cancel.
func (r OutboxRef) Stop(ctx context.Context, reason string) error {
	return r.StopWith(ctx, client.StopOptions{Reason: reason})
}

// StopWith is Stop with options.
func (r OutboxRef) StopWith(ctx context.Context, o client.StopOptions) error {
	return r.insert(ctx, stopAction(o))
}

// Cancel is Ref.Cancel. The relay needs --allow-cancel.
func (r OutboxRef) Cancel(ctx context.Context) error { return r.insert(ctx, cancelAction()) }

// actionOptions is the member fastqueue.options in the attributes of an action's row.
type actionOptions struct {
	Key          string `json:"MessageDeduplicationId"`
	Action       string `json:"Action"`
	Name         string `json:"Name,omitzero"`
	BeforeCommit bool   `json:"BeforeCommit,omitzero"`
}

func (r OutboxRef) insert(ctx context.Context, a apphook.Action) error {
	if r.id != "" {
		return errors.New("the outbox names a job by its key, but this Ref has an ID: use ByKey")
	}
	a.Queue, a.Key = r.queue.name, r.key
	if err := checkAction(a); err != nil || apphook.IsReplay(ctx) {
		return err
	}
	if err := checkTx(r.tx); err != nil {
		return err
	}
	if recorder := r.queue.app.recorder(); recorder != nil {
		recorder.AddAction(a)
		return nil
	}
	options := actionOptions{Key: a.Key, Action: a.Kind, Name: a.Name, BeforeCommit: a.BeforeCommit}
	attributes := convert[json.RawMessage](map[string]any{"fastqueue.options": options})
	return insertRow(ctx, r.tx, "(queue, body, attributes) VALUES ($1, $2, $3)",
		a.Queue, cmp.Or(a.Value, a.Reason), string(attributes))
}
