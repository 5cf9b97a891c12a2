package stream

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// Call is a write whose caller waits.
type Call struct {
	Request
	ready chan struct{}
}

var calls = sync.Pool{New: func() any {
	w := &Call{ready: make(chan struct{}, 1)}
	w.Done = func(*Request) { w.ready <- struct{}{} }
	return w
}}

// NewCall returns an empty write.
func NewCall() *Call { return calls.Get().(*Call) }

// Recycle lets NewCall reuse a write that has succeeded. After a failure, a link can still list it.
func (w *Call) Recycle() {
	w.Request = Request{Done: w.Done}
	calls.Put(w)
}

// Renumber lets the next attempt be a new write, unless an earlier one may have had an effect. The session may have stored its error.
func (s *Session) Renumber(w *Call) {
	if !w.Doubt {
		s.CloseWrite(&w.Request)
	}
}

// CloseWrite records that a write will not be repeated.
func (s *Session) CloseWrite(r *Request) {
	if r.number != 0 {
		s.mu.Lock()
		s.closeNumber(r.number)
		s.stopAwaiting(r)
		r.number = 0
		s.mu.Unlock()
	}
}

// Attempt sends a write once and waits for its result. It returns false if there is no stream and HTTP will do.
// Its error is an *Error, or comes from Config.Dial or ctx.
func (s *Session) Attempt(ctx context.Context, w *Call) (bool, error) {
	if ctx.Err() != nil {
		return true, ctx.Err()
	}
	w.Err = nil
	l, full := s.Submit(&w.Request)
	for l == nil {
		switch {
		case !w.Doubt && !s.Forced:
			return false, nil
		case full && !retry.Sleep(ctx, retry.FirstPause):
			return true, ctx.Err()
		}
		current, err := s.Connect(ctx)
		switch {
		case err != nil:
		case w.canUse(current):
			l, full = s.Submit(&w.Request)
		default:
			l, err = s.repeatAsBefore(ctx, &w.Request)
		}
		if err != nil {
			return true, err
		}
		if l == nil && !full {
			return true, endedBefore("its first operation")
		}
	}
	select {
	case <-w.ready:
	case <-ctx.Done():
		if s.abandon(l, &w.Request) {
			return true, ctx.Err()
		}
		<-w.ready
	}
	if w.Err == nil {
		return true, nil
	}
	if w.Err.Status == http.StatusUnauthorized { // the node is closing the stream
		s.mu.Lock()
		l.retire()
		s.mu.Unlock()
	}
	return true, w.Err
}

// Submit queues a write and returns its link. It returns nil without a connection that the write can use, or if too many numbers are open.
func (s *Session) Submit(r *Request) (l *Link, full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link != nil && time.Since(s.link.heard) > staleLink {
		s.link.retire()
	}
	switch {
	case s.link == nil:
		if !s.Forced && !r.Doubt { // otherwise the call connects by itself
			s.connectSoon()
		}
		return nil, false
	case !r.canUse(s.link), r.avoids(s.link):
		return nil, false
	case r.number == 0 && len(s.closed) >= maxOpenNumbers:
		return nil, true
	case r.number == 0:
		r.number = s.nextNumber(true)
	}
	r.as, r.orphan = s.link.as, r.orphan || r.changesCaller(s.link)
	s.link.add(r)
	s.stopAwaiting(r)
	return s.link, false
}

// abandon ends a write before its result. It returns false if the result has come.
func (s *Session) abandon(l *Link, r *Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.pending[r.number] != r {
		return false
	}
	delete(l.pending, r.number)
	if r.sent {
		r.Doubt = true
		l.suspect()
	}
	l.signal() // it may be retired
	return true
}
