package nodes

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Timeout is the default time limit for events that normally take a second or two.
const Timeout = 30 * time.Second

// CatchUpTimeout is the time limit for a node that must apply the entries that it has missed. The
// clients keep adding entries, and they can use all CPUs.
const CatchUpTimeout = 2 * time.Minute

const pollInterval = 10 * time.Millisecond

// permanentError ends the wait of Until.
type permanentError struct{ error }

func (h permanentError) Unwrap() error { return h.error }

// Permanent marks an error after which Until stops waiting.
func Permanent(err error) error { return permanentError{err} }

// Until calls condition until it returns nil. It gives up after limit, after a Permanent error, or
// when ctx ends.
func Until(ctx context.Context, limit time.Duration, what string, condition func() error) error {
	deadline := time.After(limit)
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		err := condition()
		if err == nil {
			return nil
		}
		if h, ok := errors.AsType[permanentError](err); ok {
			return fmt.Errorf("%s: %w", what, h.error)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, ctx.Err())
		case <-deadline:
			return fmt.Errorf("%s: no success within %s: %w", what, limit, err)
		}
	}
}

// Pause sleeps for d or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
