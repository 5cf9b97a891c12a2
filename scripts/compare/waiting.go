package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/client"
)

const (
	fillers       = 6    // concurrent batches that fill the queue
	singleFillers = 1600 // concurrent sends that fill it with --waiting-singles

	restLimit  = 3 * time.Minute // maximum time for background work after the messages were sent
	restWindow = 5 * time.Second // interval in which idle servers use less than a fifth of a CPU
)

// waitingFigure contains the results of jobs with ready messages in the queue.
type waitingFigure struct {
	figure
	waiting int           // ready messages
	rested  time.Duration // pause before the jobs, or 0
	filling int64         // highest RssAnon of all nodes during the sends, in bytes
	restart time.Duration // time from the stop until all nodes are ready again, or 0
}

// measureWaiting measures FastQueue with 512 jobs at a time, first with an empty queue and then
// with each number of ready messages.
func (r *results) measureWaiting(ctx context.Context, o *options, work string, progress io.Writer) error {
	if len(o.waiting) == 0 {
		return nil
	}
	for _, c := range r.ours() {
		dir := filepath.Join(work, c.name)
		err := running(ctx, c, dir, func() error { return r.measureBehind(ctx, o, c, progress) })
		if err != nil {
			return fmt.Errorf("%s with ready messages: %w", c.title, err)
		}
	}
	return nil
}

func (r *results) measureBehind(ctx context.Context, o *options, c contender, progress io.Writer) error {
	f := c.system.(*fastQueue)
	s := jobsOf512()
	s.groups = o.groups
	leader, err := f.newQueue(ctx, s)
	if err != nil {
		return err
	}
	there := 0
	for _, n := range append([]int{0}, o.waiting...) {
		w := waitingFigure{waiting: n}
		jobs := func() error {
			l := &load{system: c.system, disk: r.disk, leader: leader, shape: s, warmUp: o.warmUp(), duration: o.duration}
			if w.figure, err = l.measure(ctx); err != nil {
				return err
			}
			show(progress, fmt.Sprintf("%d ready, after %.0f s", n, w.rested.Seconds()), c, l.shape, w.figure)
			r.waiting[c.name] = append(r.waiting[c.name], w)
			return nil
		}
		if n > there {
			began := time.Now()
			if w.filling, err = f.fill(ctx, s, n-there, o.singles); err != nil {
				return fmt.Errorf("fill: %w", err)
			}
			fmt.Fprintf(progress, "%s: %d messages sent in %.0f s\n", c.title, n, time.Since(began).Seconds())
			there = n
			if err := jobs(); err != nil {
				return err
			}
			if w.rested, err = rest(ctx, c.system.processes()); err != nil {
				return fmt.Errorf("wait for idle servers: %w", err)
			}
		}
		if err := jobs(); err != nil {
			return err
		}
		if n > 0 {
			began := time.Now()
			if err := f.restart(ctx); err != nil {
				return fmt.Errorf("restart: %w", err)
			}
			r.waiting[c.name][len(r.waiting[c.name])-1].restart = time.Since(began)
			if o.profiles != "" {
				if err := r.profileWaiting(ctx, o, c, s, n, progress); err != nil {
					return err
				}
			}
			if leader, err = f.leader(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// fill sends n messages as fast as possible. It returns the highest RssAnon of the nodes.
func (f *fastQueue) fill(ctx context.Context, of shape, n int, singles bool) (peak int64, err error) {
	m, err := newMeter(f.running)
	if err != nil {
		return 0, err
	}
	leader, err := f.leader(ctx)
	if err != nil {
		return 0, err
	}
	connections, err := (&load{system: f, leader: leader, shape: of}).connect(ctx)
	defer closeAll(connections)
	if err != nil {
		return 0, err
	}
	callers, batch := fillers, client.MaxBatch
	if singles {
		callers, batch = singleFillers, 1
	}
	var sending errgroup.Group
	var taken atomic.Int64
	var failed error
	s, err := m.observe(func() {
		for i := range callers {
			c := connections[i%len(connections)].(*fastQueueConnection)
			sending.Go(func() error {
				for {
					left := n - int(taken.Add(int64(batch))) + batch
					if left <= 0 {
						return nil
					}
					if err := c.sendSome(ctx, min(left, batch)); err != nil {
						return err // the queue must contain exactly n messages
					}
				}
			})
		}
		failed = sending.Wait()
	})
	return s.anonymous, errors.Join(err, failed)
}

// sendSome sends a single message, or a batch if n is more than 1.
func (c *fastQueueConnection) sendSome(ctx context.Context, n int) error {
	if n == 1 {
		return c.send(ctx)
	}
	return c.sendBatch(ctx, n)
}

// rest waits until the servers are idle and returns how long that took.
func rest(ctx context.Context, servers []*process) (took time.Duration, err error) {
	m, err := newMeter(servers)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	for used := restWindow; used > restWindow/5 && time.Since(began) < restLimit; {
		before, err := m.used()
		if err != nil {
			return 0, err
		}
		select {
		case <-time.After(restWindow):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		after, err := m.used()
		if err != nil {
			return 0, err
		}
		used = after - before
	}
	return time.Since(began), nil
}
