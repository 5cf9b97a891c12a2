package main

import (
	"context"
	"time"
)

// pauseAfterFailure prevents a busy loop while a node is down.
const pauseAfterFailure = 100 * time.Millisecond

// caller makes one call after another and stores the results. Only its goroutine uses it during the
// measurement.
type caller struct {
	load    *load
	conn    connection
	times   []time.Duration // durations of measured calls
	done    int             // number of successful calls
	failed  int
	failure error // first error
}

// run makes calls until the end and measures those that end after from.
func (c *caller) run(ctx context.Context, from, until time.Time) {
	start := time.Now()
	for start.Before(until) && ctx.Err() == nil {
		ok := c.call(ctx)
		end := time.Now()
		if ok && end.After(from) && end.Before(until) {
			c.times = append(c.times, end.Sub(start))
			c.load.timeline.add(end.Sub(from))
		}
		start = end
	}
}

// call makes one call and reports whether it succeeded.
func (c *caller) call(ctx context.Context) bool {
	err := c.load.shape.call(c.conn, ctx)
	if err == nil && c.load.shape.jobs {
		select {
		case err = <-c.load.finished:
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if err == nil {
		c.done++
		return true
	}
	c.fail(err)
	sleepUntil(ctx, time.Now().Add(pauseAfterFailure))
	return false
}

func (c *caller) fail(err error) {
	c.failed++
	if c.failure == nil {
		c.failure = err
	}
}

// sleepUntil sleeps until the given time or until ctx ends.
func sleepUntil(ctx context.Context, moment time.Time) {
	t := time.NewTimer(time.Until(moment))
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
