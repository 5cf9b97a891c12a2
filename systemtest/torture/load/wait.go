package load

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// InFlight returns the number of requests without a response, except long polls.
func (l *Load) InFlight() int64 { return l.inFlight.Load() }

// WaitInFlight waits until at least n requests are in flight.
func (l *Load) WaitInFlight(ctx context.Context, n int64) error {
	return nodes.Until(ctx, nodes.Timeout, fmt.Sprintf("%d requests in flight", n), func() error {
		if now := l.InFlight(); now < n {
			return fmt.Errorf("%d in flight", now)
		}
		return nil
	})
}

// WaitAcknowledged waits for this many further acknowledged sends and deletes.
func (l *Load) WaitAcknowledged(ctx context.Context, sends, deletes int) error {
	sendsBefore, deletesBefore := l.history.Acknowledged()
	return nodes.Until(ctx, 2*nodes.Timeout, "clients make progress", func() error {
		s, d := l.history.Acknowledged()
		if s-sendsBefore >= sends && d-deletesBefore >= deletes {
			return nil
		}
		return fmt.Errorf("%d sends and %d deletes acknowledged", s-sendsBefore, d-deletesBefore)
	})
}

// WaitWriteAfter waits until a send that started after t is acknowledged.
func (l *Load) WaitWriteAfter(ctx context.Context, t time.Time) error {
	return l.WaitWriteWithin(ctx, nodes.Timeout, t)
}

// WaitWriteWithin is like WaitWriteAfter with another time limit.
func (l *Load) WaitWriteWithin(ctx context.Context, limit time.Duration, t time.Time) error {
	return l.waitWrite(ctx, limit, "writes succeed", &l.lastWrite, t)
}

// WaitStreamWrite is like WaitWriteWithin for a send on a stream.
func (l *Load) WaitStreamWrite(ctx context.Context, limit time.Duration, t time.Time) error {
	return l.waitWrite(ctx, limit, "writes on streams succeed", &l.lastStreamWrite, t)
}

func (l *Load) waitWrite(ctx context.Context, limit time.Duration, what string, last *atomic.Int64, t time.Time) error {
	return nodes.Until(ctx, limit, what, func() error {
		if l.begin.Add(time.Duration(last.Load())).After(t) {
			return nil
		}
		return errors.New("no later send was acknowledged")
	})
}

// recordWrite updates the start of the latest acknowledged send.
func (l *Load) recordWrite(last *atomic.Int64, start time.Time) {
	began := int64(start.Sub(l.begin))
	for {
		old := last.Load()
		if began <= old || last.CompareAndSwap(old, began) {
			return
		}
	}
}
