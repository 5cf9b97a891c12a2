//go:build system

package libraries

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// shortLease keeps a scene with crashes brief, because the test clock does not skip a lease.
const shortLease = 4

// hang blocks a call until ctx ends, usually because its worker is killed.
func hang(ctx context.Context, _ apiCall) reaction {
	<-ctx.Done()
	return down
}

// poisonJob has a plain job that gets its worker killed, as if it had used up the memory. Healthy
// jobs take longer than that, so each crash interrupts those that run beside the poison job.
func poisonJob(s *scene) {
	const goal = 4
	orders, receipts := numbered("order", 2), numbered("receipt", 2)
	s.lease = shortLease
	s.open("shop")
	s.api.set(hang) // so that the first crash interrupts all of them
	s.place(orders...)
	s.approve(orders...)
	s.send(receiptQueue, receipts...)
	s.awaitBegins("charge", orders, 1)
	s.awaitBegins("mail", receipts, 1)

	var isOutOfMemory atomic.Bool
	unrepaired, repair := context.WithCancel(s.t.Context())
	defer repair()
	s.api.set(func(ctx context.Context, c apiCall) reaction {
		switch {
		case c.order == "poison":
			nodes.Pause(ctx, 300*time.Millisecond)
			isOutOfMemory.Store(true)
			return hang(unrepaired, c)
		case c.action == "charge", slices.Contains(receipts, c.order):
			if nodes.Pause(ctx, 1500*time.Millisecond); ctx.Err() != nil {
				return down
			}
		}
		return works
	})
	s.send(receiptQueue, "poison")

	mostBegins := func() (most int) {
		charges, mails := s.api.begins("charge"), s.api.begins("mail")
		for i := range orders {
			most = max(most, charges[orders[i]], mails[receipts[i]])
		}
		return most
	}
	s.await("the healthy jobs finish", func() bool {
		if isOutOfMemory.Swap(false) {
			must(s.t, s.worker.Kill())
			s.startWorker(s.program)
		}
		isOpen := func(name string) bool { return s.api.deliveries(name) == 0 }
		return mostBegins() > goal || !slices.ContainsFunc(slices.Concat(orders, receipts), isOpen)
	})
	s.t.Logf("a healthy job began %d times, and the poison job %d", mostBegins(), s.api.begins("mail")["poison"])
	if most := mostBegins(); most < 2 || most > goal {
		s.t.Fatalf("a healthy job began %d times, want 2 to %d", most, goal)
	}

	s.api.set(nil)
	repair()
	s.awaitWorker()
	s.advance(time.Hour)
	s.want(shippedOrder, orders...)
	s.wantDelivered("poison")
	s.wantNoJobs()
}

// killedDeploys makes healthy jobs look like poison jobs. Then the worker is never idle while they
// are offered, so they cannot run alone.
func killedDeploys(s *scene) {
	receipts := numbered("receipt", 8)
	s.lease = shortLease
	s.open("shop")
	s.api.set(hang)
	s.send(receiptQueue, receipts...)
	for kills := 1; kills <= 2; kills++ {
		s.awaitBegins("mail", receipts, kills)
		s.pause(receiptQueue, kills == 2)
		must(s.t, s.worker.Kill())
		s.startWorker(s.program)
	}
	s.awaitWorker()

	// The test clock stands still while a job runs, so the queue is paused while time passes.
	offerToBusyWorker := func(order, what string, condition func() bool) {
		slow, finish := context.WithCancel(s.t.Context())
		defer finish()
		s.api.set(func(_ context.Context, c apiCall) reaction {
			if c.action == "charge" {
				<-slow.Done()
			}
			return works
		})
		s.place(order)
		s.approve(order)
		s.awaitBegins("charge", []string{order}, 1)
		nodes.Pause(slow, time.Second) // a worker waits for a job that has only just begun
		s.pause(receiptQueue, false)
		s.await(what, condition)
		s.pause(receiptQueue, true)
	}
	isDone := func() bool { return len(s.messages(s.t, receiptQueue, client.Filter{})) == 0 }
	offerToBusyWorker("first", "the jobs are done or postponed", func() bool {
		return isDone() || len(s.messages(s.t, receiptQueue, client.Filter{State: "delayed"})) > 0
	})
	if isDone() {
		s.t.Fatal("two crashes have isolated no job")
	}
	s.advance(10 * time.Minute)
	offerToBusyWorker("second", "the jobs run on a busy worker after ten minutes", isDone)
	s.advance(0)
	s.wantDelivered(receipts...)
	s.want(shippedOrder, "first", "second")
}
