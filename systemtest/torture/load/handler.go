package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	handledQueue = "handled"
	handledLease = 2 * time.Second // the shortest one of client.Work
	// overdue is long enough for a lease to expire, and for another worker to get the job.
	overdue = handledLease + time.Second/2
	// A call of Work lasts between one and two shifts. The next one begins at its first node again, so all nodes keep having workers.
	shift     = 10 * time.Second
	feedPause = 500 * time.Millisecond // maximum time between two batches of jobs
)

// runHandlers runs client.Work for a while, and sends jobs for all such workers. Every fourth one renews, deletes and returns over HTTP.
func (w *worker) runHandlers(ctx context.Context) {
	protocol, name := client.OnlyStream, fmt.Sprintf("worker %d (stream)", w.number)
	if w.number%4 == 0 {
		protocol, name = client.OnlyHTTP, fmt.Sprintf("worker %d (HTTP)", w.number)
	}
	h := &handler{tap: newTap(w.base, w.history, name), slots: 1 + 3*w.random.IntN(2)}
	u := w.users[w.number%len(w.users)]
	config := u.with(client.Config{Ordered: true, Protocol: protocol, Transport: h.tap})
	for i := range w.nodes {
		config.URLs = append(config.URLs, w.nodes[(w.number+i)%len(w.nodes)].URL())
	}
	ctx, stop := context.WithTimeout(ctx, shift+w.upTo(shift))
	defer stop()
	var producer sync.WaitGroup
	defer producer.Wait()
	producer.Go(func() { w.feed(ctx) })
	api, err := client.New(config)
	if err == nil {
		defer api.Close()
		o := client.WorkerOptions{Concurrency: h.slots, VisibilityTimeout: handledLease, DrainTime: time.Second, OnError: func(error) {}}
		err = api.Work(ctx, handledQueue, o, h.run)
	}
	if err != nil {
		w.history.AddFinding(history.Unexpected, fmt.Sprintf("%s has ended: %v", name, err))
	}
}

// feed sends jobs until ctx ends. It waits for one job of each batch, because Work does not report its deletes.
func (w *worker) feed(ctx context.Context) {
	var waiters sync.WaitGroup
	defer waiters.Wait()
	for ; ctx.Err() == nil; nodes.Pause(ctx, w.upTo(feedPause)) {
		jobs := slices.Repeat([]client.Message{{Body: w.secret}}, 1+w.random.IntN(3))
		jobs[0].Keep = longestWait
		var sent []client.EntryResult
		_, err := w.request(ctx, func(ctx context.Context) (err error) {
			if sent, err = sendBatch(ctx, w.api, handledQueue, jobs); err != nil {
				return err
			}
			return sent[0].Err
		})
		if outcome, _ := w.outcomeOf("send jobs for handlers", err, nil); outcome == history.OK {
			waiters.Go(func() { w.awaitDone(ctx, sent[0].MessageID) })
		}
	}
}

func (w *worker) awaitDone(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, longestWait)
	defer cancel()
	if job, err := w.api.Wait(ctx, handledQueue, client.ByID(id), client.WaitOptions{}); err == nil && job.State == client.Done {
		w.history.AddDone(id, time.Now())
	}
}

// handler runs the jobs of one call of Work.
type handler struct {
	*tap
	slots int
	free  time.Time // with one slot: the end of the last job, before which the worker cannot begin the next one
}

// run records the start of a job. Most jobs are short, so the worker fetches some ahead, which then wait behind a long one.
func (h *handler) run(ctx context.Context, d client.Delivery) error {
	now, handover := time.Now(), h.handover(d.ReceiptHandle)
	if handover == nil || handover.Count == 0 {
		h.history.AddFinding(history.Unexpected, fmt.Sprintf("%s began %s, which no response has delivered with a receive count", h.worker, d.MessageID))
		return nil
	}
	begin := &history.Begin{Span: history.Span{Start: handover.At, End: now}, Of: handover}
	if h.slots == 1 {
		if h.free.After(begin.Start) {
			begin.Start = h.free
		}
		defer func() { h.free = time.Now() }()
	}
	h.history.AddBegin(begin)
	switch rand.IntN(100) {
	case 0:
		nodes.Pause(ctx, overdue)
	case 1, 2:
		return errors.New("torture: the job has failed")
	}
	return ctx.Err()
}
