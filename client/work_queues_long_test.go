//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func TestSeveralQueues(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"shared": slotsAreShared, "order": queuesGoInOrder, "own": queueHasItsOwnLimit, "rate": waitingUsesNoRate,
		"missing": missingQueueEndsAll, "middleware": middlewareSeesEachEnd, "listed": processIsListedOnce,
		"again": middlewareRunsAJobAgain,
	})
}

// runUntilEmpty fails the test if the worker ends for another reason.
func (s *scene) runUntilEmpty(o client.WorkerOptions, handlers ...client.Handler) {
	s.Helper()
	o.UntilEmpty = true
	s.must(nil, errors.Join(s.WorkQueues(s.ctx, o, handlers...), s.ctx.Err()))
}

// tally records jobs that take a time.
type tally struct {
	takes     time.Duration
	mu        sync.Mutex
	order     string // the bodies
	now, most int
}

func (t *tally) job(_ context.Context, d client.Delivery) error {
	t.mu.Lock()
	t.order, t.now, t.most = t.order+d.Body, t.now+1, max(t.most, t.now+1)
	t.mu.Unlock()
	time.Sleep(t.takes)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.now--
	return nil
}

// A queue loses turns while the node responds slowly, so TestQueuesTakeTurns checks the order in
// virtual time. Here, each job keeps its queue full until all queues have had a turn.
func slotsAreShared(s *scene) {
	t := tally{takes: 300 * time.Millisecond}
	var refills atomic.Int64
	job := func(ctx context.Context, d client.Delivery) error {
		err := t.job(ctx, d)
		if !t.hasSeen("0", "1", "3", "4") {
			refills.Add(1)
			_, err = s.Send(ctx, s.q+"-"+d.Body, client.Message{Body: d.Body})
		}
		return err
	}
	s.runUntilEmpty(client.WorkerOptions{Concurrency: 4}, s.handlers(client.QueueSettings{}, job, 8, 8, 0, 8, 8)...)
	if len(t.order) != 32+int(refills.Load()) || t.most != 4 {
		s.Errorf("%d jobs with %d refills, and %d at a time", len(t.order), refills.Load(), t.most)
	}
}

func (t *tally) hasSeen(bodies ...string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(bodies, func(body string) bool { return !strings.Contains(t.order, body) })
}

// A slow node makes a queue seem empty, so TestEarlierQueueGoesFirst checks the order in virtual
// time. Here, the worker must reach the last queue before it ends.
func queuesGoInOrder(s *scene) {
	t := tally{takes: 200 * time.Millisecond}
	s.runUntilEmpty(client.WorkerOptions{InOrder: true}, s.handlers(client.QueueSettings{}, t.job, 0, 8, 8)...)
	if len(t.order) != 16 {
		s.Errorf("the order is %s", t.order)
	}
}

func queueHasItsOwnLimit(s *scene) {
	t := tally{takes: 100 * time.Millisecond}
	handlers := s.handlers(client.QueueSettings{}, t.job, 10, 0)
	handlers[0].Concurrency = 2
	if s.runUntilEmpty(client.WorkerOptions{Concurrency: 8}, handlers...); len(t.order) != 10 || t.most != 2 {
		s.Errorf("%d jobs, and %d at a time", len(t.order), t.most)
	}
}

// Each job takes longer than a fetched one may wait. A worker that fetches and returns them uses up the rate.
func waitingUsesNoRate(s *scene) {
	t := tally{takes: 1200 * time.Millisecond}
	settings := client.QueueSettings{MaxAttempts: 1, MaxPerPeriod: 4, RatePeriod: 3600}
	s.runUntilEmpty(client.WorkerOptions{TimeLimit: 2 * time.Second}, s.handlers(settings, t.job, 2, 2, 2)...)
	if len(t.order) != 6 {
		s.Errorf("the jobs are %s", t.order)
	}
}

func missingQueueEndsAll(s *scene) {
	var t tally
	ours, missing := client.Handler{Queue: s.q, Job: t.job}, client.Handler{Queue: "missing", Job: t.job}
	s.fails(client.CodeQueueNotFound, s.WorkQueues(s.ctx, client.WorkerOptions{}, ours, missing))
	for want, err := range map[string]error{
		"at least one": s.WorkQueues(s.ctx, client.WorkerOptions{}),
		"two handlers": s.WorkQueues(s.ctx, client.WorkerOptions{}, ours, ours),
		"no Job":       s.WorkQueues(s.ctx, client.WorkerOptions{}, client.Handler{Queue: s.q}),
		"single queue": s.WorkQueues(s.ctx, client.WorkerOptions{Limit: 1}, ours, missing),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			s.Errorf("got %v, want %q", err, want)
		}
	}
	s.must(nil, s.ctx.Err())
}

func middlewareSeesEachEnd(s *scene) {
	var seen []string
	o := client.WorkerOptions{Middleware: func(ctx context.Context, queue string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		_, panicked := errors.AsType[*client.PanicError](next(ctx, d))
		seen = append(seen, fmt.Sprint(strings.TrimPrefix(queue, s.q), " ", panicked))
		return nil
	}}
	s.runUntilEmpty(o, s.handlers(client.QueueSettings{}, func(_ context.Context, d client.Delivery) error {
		if d.Body == "1" {
			panic("broken")
		}
		return nil
	}, 1, 1)...)
	if slices.Sort(seen); !slices.Equal(seen, []string{"-0 false", "-1 true"}) {
		s.Errorf("the middleware has seen %q", seen)
	}
}

func middlewareRunsAJobAgain(s *scene) {
	o := client.WorkerOptions{Middleware: func(ctx context.Context, _ string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		d.Send(s.q, client.Message{Body: "own"})
		return errors.Join(next(ctx, d), next(ctx, d))
	}}
	runs := 0
	s.runUntilEmpty(o, s.handlers(client.QueueSettings{}, func(_ context.Context, d client.Delivery) error {
		runs++
		d.Send(s.q, client.Message{Body: fmt.Sprint("run ", runs)})
		return nil
	}, 1)...)
	if first, second := s.receive().Body, s.receive().Body; first != "own" || second != "run 2" {
		s.Errorf("the follow-up messages are %q and %q", first, second)
	}
}

func processIsListedOnce(s *scene) {
	if strings.HasSuffix(s.q, "-http") {
		return // the other variant counts the slots of this process at the same time
	}
	var t tally
	ctx, stop := context.WithCancel(s.ctx)
	handlers, ended := s.handlers(client.QueueSettings{}, t.job, 0, 0), make(chan error)
	go func() { ended <- s.WorkQueues(ctx, client.WorkerOptions{Concurrency: 1000}, handlers...) }()
	until(s.T, "both queues are listed, and their slots count once", func() bool {
		list, err := admin.New(s.Client).WorkerProcesses(s.ctx)
		s.must(nil, err)
		return slices.ContainsFunc(list.Workers, func(p admin.WorkerProcess) bool {
			both := slices.Contains(p.Queues, admin.ProcessQueue{Name: handlers[0].Queue, Slots: 1000}) &&
				slices.Contains(p.Queues, admin.ProcessQueue{Name: handlers[1].Queue, Slots: 1000})
			return both && p.Slots/1000 == 1 // the other cases run in this process, too
		})
	})
	stop()
	s.must(nil, <-ended)
}

// A pool that waited for its empty queues, or fetched only for its free slots, would need a request for every few jobs.
func TestShortJobsInSharedSlotsAreFetchedAhead(t *testing.T) {
	c := newProxied(t)
	s := &scene{t, c.client(client.Config{Protocol: client.OnlyHTTP}), t.Context(), "short"}
	var jobs atomic.Int64
	handlers := s.handlers(client.QueueSettings{}, func(context.Context, client.Delivery) error { jobs.Add(1); return nil }, 0, 1000, 0, 1000)
	before := c.requests.Load()
	s.runUntilEmpty(client.WorkerOptions{Concurrency: 2}, handlers...)
	if requests := c.requests.Load() - before; jobs.Load() != 2000 || requests > 200 {
		t.Errorf("%d jobs with %d requests", jobs.Load(), requests)
	}
}
