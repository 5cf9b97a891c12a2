package app_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

var smallBatch = app.Batch{Size: 8, Wait: 20 * time.Millisecond}

func (s *batchScene) sizes() (sizes []int) {
	for len(s.calls) > 0 {
		sizes = append(sizes, len(<-s.calls))
	}
	return sizes
}

// failAll fails an attempt of each of the n jobs, as an outage would.
func (s *batchScene) failAll(n int) {
	deliveries := must(s.Client.Receive(s.ctx, s.job.Queue(), client.ReceiveOptions{Max: n}))
	equal(s, len(deliveries), n)
	for _, d := range deliveries {
		outage := client.ReturnOptions{Error: "outage", Delay: new(time.Duration)}
		must(s.Client.Return(s.ctx, s.job.Queue(), client.ByReceipt(d.ReceiptHandle), outage))
	}
}

func testBatchAfterOutage(s *batchScene) {
	o := intOptions{Concurrency: 1, MaxAttempts: 6}
	refs := s.define(64, smallBatch, o, func(ctx context.Context, jobs intJobs) (intResults, error) {
		if slices.ContainsFunc(jobs, func(j app.BatchJob[int]) bool { return j.Payload == 60 }) {
			return nil, client.RetryAfter(0, errPoison)
		}
		return doubleAll(ctx, jobs)
	})
	s.failAll(len(refs))
	s.failAll(len(refs))
	equal(s, s.drain(s.a), nil)
	sizes := s.sizes()
	equal(s, fmt.Sprint(sizes[:5], slices.Max(sizes)), "[1 1 1 1 2] 8")
	equal(s, s.queue(s.job.Queue()).MessageCount, 1)
	equal(s, must(refs[60].Status(s.ctx)).State, client.Dead)
}

func testBatchAboveALimit(s *batchScene) {
	s.define(16, smallBatch, intOptions{Concurrency: 1}, func(ctx context.Context, jobs intJobs) (intResults, error) {
		if len(jobs) > 4 {
			return nil, client.RetryAfter(0, nil)
		}
		return doubleAll(ctx, jobs)
	})
	equal(s, s.drain(s.a), nil)
	equal(s, s.queue(s.job.Queue()).MessageCount, 0)
}

// The groups are too many for the worker to fill a batch, and it must not wait a minute for that.
func testBatchByGroup(s *batchScene) {
	o := intOptions{Group: func(n int) string { return fmt.Sprint("tenant-", n%5) }}
	s.define(100, app.Batch{Size: 5, Wait: time.Minute, ByGroup: true}, o, doubleAll)
	must(s.Client.SendBatch(s.ctx, s.job.Queue(), slices.Repeat([]client.Message{{Body: "1"}}, 20)))
	defer s.work(0)()
	groups := map[string]bool{}
	for done := 0; done < 105; {
		select {
		case jobs := <-s.calls:
			for _, j := range jobs {
				equal(s, j.Group(), jobs[0].Group())
			}
			groups[jobs[0].Group()], done = true, done+len(jobs)
		case <-s.ctx.Done():
			s.Fatalf("only %d jobs have run", done)
		}
	}
	equal(s, len(groups), 6)
}

func testPauseOfMixedGroups(s scene) {
	log, a, batches := captureLog(s), s.app("mixed"), make(chan int, 3)
	job := app.Define[doc, app.None](a, "job", options{Group: customer})
	job.HandleBatch(app.Batch{Size: 2}, func(_ context.Context, jobs []app.BatchJob[doc]) ([]app.BatchResult[app.None], error) {
		batches <- len(jobs)
		return nil, client.PauseGroup(time.Hour, nil)
	})
	must(job.SendBatch(s.ctx, []doc{{Customer: "a"}, {Customer: "b"}}))
	s.WorkApp(s, a)
	equal(s, <-batches, 2)
	for s.queue(job.Queue()).Leased > 0 {
		time.Sleep(10 * time.Millisecond)
	}
	must(job.SendBatch(s.ctx, []doc{{Customer: "c"}, {Customer: "d"}}))
	equal(s, <-batches, 1)
	equal(s, <-batches, 1)
	says(s, log, "INFO fastqueue: a job has asked for a pause of its group queue=mixed.job")
	equal(s, strings.Count(log.String(), "asked for a pause"), 1) // once for each worker
}
