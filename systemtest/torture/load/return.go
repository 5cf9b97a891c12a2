package load

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// returnAny returns a message, with or without an error. Some messages are dead afterwards, and the
// last receipt still deletes them.
func (w *worker) returnAny(ctx context.Context, d *history.Delivery) {
	var o client.ReturnOptions
	if w.random.IntN(3) > 0 {
		o.Error = fmt.Sprintf("torture: failure %d of worker %d", d.Count, w.number)
	}
	if d.Of.Queue == mortalQueue && w.random.IntN(4) == 0 {
		o.Queue = lettersQueue
	}
	if o.Dead = o.Queue == "" && w.random.IntN(8) == 0; !o.Dead && w.random.IntN(2) == 0 {
		delay := time.Duration(w.random.IntN(3)) * time.Second
		o.Delay = &delay
	}
	if w.returnMessage(ctx, d, o) == client.Dead && w.random.IntN(2) == 0 {
		w.delete(ctx, d)
	}
}

func (w *worker) returnMessage(ctx context.Context, d *history.Delivery, o client.ReturnOptions) (state client.State) {
	r := &history.Return{Failed: o.Error != "", Dead: o.Dead, To: o.Queue}
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		r.State, err = w.api.Return(ctx, d.Of.Queue, client.ByReceipt(d.Handle), o)
		return err
	})
	record := &history.Change{Span: span, Of: d, Return: r}
	switch {
	case d.Of.Queue == mortalQueue && r.Failed && d.Count >= maxAttempts: // it is ready in lettersQueue at once
	case o.Delay != nil:
		record.Lease = *o.Delay
	case r.Failed && !r.Dead:
		record.Lease = min(time.Second<<min(d.Count-1, 10), maxRetryDelay) // a larger shift could overflow
	}
	record.Outcome, _ = w.outcomeOf("return", err, messageCodes())
	w.history.AddChange(record)
	return r.State
}

// retryDead finds dead messages and returns them by their ID, as an operator does.
func (w *worker) retryDead(ctx context.Context, queue string) {
	var found []client.Peeked
	_, err := w.request(ctx, func(ctx context.Context) error {
		for m, err := range w.api.Peek(ctx, queue, client.Filter{State: client.Dead}) {
			if err != nil {
				return err
			}
			if found = append(found, m); len(found) == client.MaxBatch {
				break
			}
		}
		return nil
	})
	w.outcomeOf("peek", err, nil)
	api := w.oneNode[w.random.IntN(len(w.oneNode))] // a retry could return a message that is leased again
	var calls sync.WaitGroup
	for _, m := range found {
		calls.Go(func() {
			span, err := w.request(ctx, func(ctx context.Context) error {
				_, err := api.Return(ctx, queue, client.ByID(m.MessageID), client.ReturnOptions{})
				return err
			})
			record := &history.Restart{Span: span, Queue: queue, MessageID: m.MessageID, Attempts: m.Attempts}
			record.Outcome, _ = w.outcomeOf("return a dead message", err, messageCodes())
			w.history.AddRestart(record)
		})
	}
	calls.Wait()
}
