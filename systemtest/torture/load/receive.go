package load

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// receiveOptions describe one receive.
type receiveOptions struct {
	max   int
	wait  time.Duration
	lease time.Duration // the queue's visibility timeout, unless own is set
	own   bool
	done  []*history.Delivery // messages that the same request deletes
	api   *client.Client      // nil for the worker's own client
}

// receive returns the received messages, or nil if it failed.
func (w *worker) receive(ctx context.Context, queue string, how receiveOptions) []*history.Delivery {
	got, _ := w.tryReceive(ctx, queue, how)
	return got
}

func (w *worker) tryReceive(ctx context.Context, queue string, how receiveOptions) ([]*history.Delivery, bool) {
	options := client.ReceiveOptions{Max: how.max, Wait: how.wait, SystemAttributes: true, Worker: fmt.Sprintf("worker-%d", w.number)}
	if how.own {
		options.VisibilityTimeout = &how.lease
	}
	api := cmp.Or(how.api, w.receiver, w.api)
	var got []client.Delivery
	var results []client.EntryResult
	r := &history.Receive{Queue: queue, Lease: how.lease, Key: w.key, HasDeletes: len(how.done) > 0}
	var err error
	request := w.request
	if how.wait > 0 {
		request = w.poll
	}
	r.Span, err = request(withQueue(ctx, queue), func(ctx context.Context) (err error) {
		got, results, err = api.DeleteAndReceive(ctx, queue, handles(how.done), options)
		return err
	})
	r.Outcome, r.Code = w.outcomeOf("receive", err, nil)
	if err != nil && !history.IsDenied(r.Code) {
		w.history.AddFailure(&history.Failure{Span: r.Span, Queue: queue})
	}
	for _, d := range got {
		r.Deliveries = append(r.Deliveries, &history.Delivery{
			Of: r, Body: d.Body, MessageID: d.MessageID, Handle: d.ReceiptHandle, Lease: how.lease, Count: d.ReceiveCount(),
			First: d.FirstReceived(),
		})
	}
	w.history.AddReceive(r)
	w.deleted(how.done, r.Span, results, err)
	return r.Deliveries, err == nil
}

func handles(deliveries []*history.Delivery) []string {
	var handles []string
	for _, d := range deliveries {
		handles = append(handles, d.Handle)
	}
	return handles
}

func (w *worker) delete(ctx context.Context, d *history.Delivery) {
	w.deleteThrough(ctx, w.api, d)
}

func (w *worker) deleteThrough(ctx context.Context, api *client.Client, d *history.Delivery) history.Outcome {
	span, err := w.request(ctx, func(ctx context.Context) error { return api.Delete(ctx, d.Of.Queue, d.Handle) })
	return w.deleted([]*history.Delivery{d}, span, nil, err)
}

// deleteBatch deletes messages from one queue with one request.
func (w *worker) deleteBatch(ctx context.Context, deliveries []*history.Delivery) {
	var results []client.EntryResult
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		results, err = w.api.DeleteBatch(ctx, deliveries[0].Of.Queue, handles(deliveries))
		return err
	})
	w.deleted(deliveries, span, results, err)
}

// deleted records the deletes of one request and returns the outcome of the last one.
func (w *worker) deleted(deliveries []*history.Delivery, span history.Span, results []client.EntryResult, err error) (last history.Outcome) {
	for i, d := range deliveries {
		result := err
		if err == nil && results != nil {
			result = results[i].Err
		}
		record := &history.Delete{Span: span, Of: d, Key: w.key}
		record.Outcome, record.Code = w.outcomeOf("delete", result, messageCodes())
		w.history.AddDelete(record)
		last = record.Outcome
	}
	return last
}

// changeAny makes a message ready at once, or extends its lease.
func (w *worker) changeAny(ctx context.Context, d *history.Delivery) {
	w.change(ctx, d, []time.Duration{0, d.Lease, d.Lease + 2*time.Second}[w.random.IntN(3)])
}

// change sets the remaining lease of a delivery.
func (w *worker) change(ctx context.Context, d *history.Delivery, lease time.Duration) {
	span, err := w.request(ctx, func(ctx context.Context) error {
		return w.api.ChangeVisibility(ctx, d.Of.Queue, d.Handle, lease)
	})
	record := &history.Change{Span: span, Of: d, Lease: lease}
	record.Outcome, _ = w.outcomeOf("change visibility", err, messageCodes())
	w.history.AddChange(record)
}
