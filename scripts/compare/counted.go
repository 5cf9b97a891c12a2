package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// timePerJob is what each job adds to the time limit of a shape with a count.
	timePerJob = 2 * time.Millisecond
	// idleTime is how long workers without jobs are measured.
	idleTime = 3 * time.Second
	// listings is how often these workers are listed.
	listings = 10
)

// scaled applies --scale to a shape.
func (s shape) scaled(factor float64) shape {
	counts := []*int{&s.fill, &s.count, &s.history}
	if s.name == manyWorkers {
		counts = append(counts, &s.workers)
	}
	for _, n := range counts {
		if *n > 0 {
			*n = max(1, int(float64(*n)*factor))
		}
	}
	return s
}

// measureCounted measures a fixed number of jobs after a fill. Unlike a fixed time, that gives a fast
// and a slow build the same history.
func (l *load) measureCounted(ctx context.Context, m *meter, clients []connection) (f figure, err error) {
	ours := l.system.(*fastQueue)
	err = l.withWorkers(ctx, func(ctx context.Context) error {
		subscribed := func(ctx context.Context) error { return ours.hasWorkers(ctx, l.shape.workers) }
		if err := await(ctx, "a worker", ours.running, subscribed); err != nil {
			return err
		}
		if err := l.runCount(ctx, l.callers(clients), l.shape.fill); err != nil {
			return fmt.Errorf("fill: %w", err)
		}
		var err error
		f, err = l.watchCount(ctx, m, ours, l.callers(clients))
		switch {
		case err != nil:
		case l.shape.once:
			err = checkOnce(ctx, clients)
		case l.shape.name == manyWorkers:
			f.IdleCPU, f.ListCPU, err = watchIdle(ctx, m, subscribed)
		}
		return err
	})
	return f, err
}

// hasWorkers lists the workers, and fails unless each queue has n of them.
func (f *fastQueue) hasWorkers(ctx context.Context, n int) error {
	for _, queue := range f.queues {
		list, err := adminOf(f.admin).Workers(ctx, queue)
		if err != nil {
			return err
		}
		if len(list.Workers) < n {
			return fmt.Errorf("%s has %d of %d workers", queue, len(list.Workers), n)
		}
	}
	return nil
}

// watchCount runs the jobs that count.
func (l *load) watchCount(ctx context.Context, m *meter, ours *fastQueue, callers []*caller) (figure, error) {
	before, diskErr := l.disk.written()
	leader, leaderErr := ours.leader(ctx)
	if err := errors.Join(diskErr, leaderErr); err != nil {
		return figure{}, err
	}
	var state int64
	var stateErr, runErr error
	s, err := m.observe(func() {
		state, stateErr = meanDuring(ours.stateBytes, func() {
			runErr = l.runCount(ctx, callers, l.shape.count)
		})
	})
	after, diskErr := l.disk.written()
	if err := errors.Join(runErr, err, stateErr, diskErr); err != nil {
		return figure{}, err
	}
	f := newFigure(l.shape, callers, s, after-before)
	f.LeaderCPU, f.FollowerCPU = byRole(f.ServerCPU, s.nodes, leader)
	f.Entries, f.State = float64(s.entries)/float64(l.shape.count), state
	return f, nil
}

// runCount lets the callers share a number of calls. It stops at the first failure. Under maxRate,
// all callers start together, so that log entries are as full as without a limit.
func (l *load) runCount(ctx context.Context, callers []*caller, count int) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var taken atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for _, c := range callers {
		running.Go(func() {
			for ctx.Err() == nil {
				n := int(taken.Add(1)) - 1
				if n >= count {
					return
				}
				if l.shape.maxRate > 0 {
					interval := time.Second / time.Duration(l.shape.maxRate)
					sleepUntil(ctx, began.Add(time.Duration(n-n%len(callers))*interval))
				}
				start := time.Now()
				if !c.call(ctx) {
					stop(c.failure)
					return
				}
				c.times = append(c.times, time.Since(start))
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// watchIdle returns this program's CPU time for a second without jobs, and that of the nodes for a
// list of the workers.
func watchIdle(ctx context.Context, m *meter, list func(context.Context) error) (idle, listing time.Duration, err error) {
	sleepUntil(ctx, time.Now().Add(time.Second)) // for the last acknowledgements
	before, beforeErr := ownCPU()
	sleepUntil(ctx, time.Now().Add(idleTime))
	after, afterErr := ownCPU()
	var listErr error
	s, err := m.observe(func() {
		for i := 0; i < listings && listErr == nil; i++ {
			listErr = list(ctx)
		}
	})
	idle = (after - before) / (idleTime / time.Second)
	return idle, s.server / listings, errors.Join(beforeErr, afterErr, listErr, err)
}
