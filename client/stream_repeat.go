package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// Each call repeats its own send after a broken link, so the repeats reach the next link in any
// order. A FIFO queue would reject those that are overtaken. So the next link writes nothing until
// all of them are queued or have ended. That is brief, because the link ends their pauses.

var errReconnected = errors.New("another call has connected")

// orderRepeats sorts the unsent operations, or returns false if a repeat is still missing. The
// caller holds the mutex.
func (l *link) orderRepeats() bool {
	if l == l.s.link && len(l.s.repeats) > 0 {
		for _, endPause := range l.s.repeats {
			endPause(errReconnected)
		}
		return false
	}
	if l.hasRepeats {
		l.hasRepeats = false
		slices.SortStableFunc(l.unsent, func(a, b *request) int { return cmp.Compare(a.rank(), b.rank()) })
	}
	return true
}

func (r *request) isRepeatedSend() bool { return r.doubt && r.action == sendMessage }

// rank puts repeated sends first.
func (r *request) rank() uint64 {
	if r.isRepeatedSend() {
		return r.number
	}
	return ^uint64(0)
}

// await makes the next link wait for a send. The caller holds the mutex.
func (s *streams) await(r *request) {
	if s.repeats == nil {
		s.repeats = map[*request]context.CancelCauseFunc{}
	}
	s.repeats[r] = func(error) {}
}

// stopAwaiting lets the link continue without a write. The caller holds the mutex.
func (s *streams) stopAwaiting(r *request) {
	if s.repeats[r] != nil {
		delete(s.repeats, r)
		if len(s.repeats) == 0 && s.link != nil {
			s.link.signal()
		}
	}
}

// pause is pauseAfter with a deadline. It ends early if a link waits for the write.
func (s *streams) pause(ctx context.Context, r *request, err error, d time.Duration, end time.Time) (again, early bool) {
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
	again = pauseAfter(ctx, err, d)
	return again, context.Cause(ctx) == errReconnected
}
