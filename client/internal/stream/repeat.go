package stream

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// Each call repeats its own send after a broken link, so the repeats reach the next link in any
// order. A FIFO queue would reject those that are overtaken. So the next link writes nothing until
// all of them are queued or have ended. That is brief, because the link ends their pauses.

var errReconnected = errors.New("another call has connected")

// orderRepeats sorts the unsent operations, or returns false if a repeat is still missing. The
// caller holds the mutex.
func (l *Link) orderRepeats() bool {
	if l == l.s.link && len(l.s.repeats) > 0 {
		for _, endPause := range l.s.repeats {
			endPause(errReconnected)
		}
		return false
	}
	if l.hasRepeats {
		l.hasRepeats = false
		slices.SortStableFunc(l.unsent, func(a, b *Request) int { return cmp.Compare(a.rank(), b.rank()) })
	}
	return true
}

func (r *Request) isRepeatedSend() bool { return r.Doubt && r.Action == sendMessage }

// rank puts repeated sends first.
func (r *Request) rank() uint64 {
	if r.isRepeatedSend() {
		return r.number
	}
	return ^uint64(0)
}

// await makes the next link wait for a send. The caller holds the mutex.
func (s *Session) await(r *Request) {
	if s.repeats == nil {
		s.repeats = map[*Request]context.CancelCauseFunc{}
	}
	s.repeats[r] = func(error) {}
}

// stopAwaiting lets the link continue without a write. The caller holds the mutex.
func (s *Session) stopAwaiting(r *Request) {
	if s.repeats[r] != nil {
		delete(s.repeats, r)
		if len(s.repeats) == 0 && s.link != nil {
			s.link.signal()
		}
	}
}

// Pause is retry.Pause with a deadline. It ends early if a link waits for the write.
func (s *Session) Pause(ctx context.Context, r *Request, d time.Duration, end time.Time) (again, early bool) {
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	ctx, endPause := context.WithCancelCause(ctx)
	defer endPause(nil)
	s.mu.Lock()
	if s.repeats[r] != nil {
		s.repeats[r] = endPause
		if s.link != nil {
			endPause(errReconnected)
		}
	}
	s.mu.Unlock()
	again = retry.Pause(ctx, d)
	return again, context.Cause(ctx) == errReconnected
}
