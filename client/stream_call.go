package client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// freeMoves is how often a node can close the stream during a call, before that counts as a failed attempt.
const freeMoves = 3

// one carries out an operation for one message: on the stream if possible, and otherwise with a request.
func (c *Client) one(ctx context.Context, o operation, key string, e entry) EntryResult {
	return c.oneWithBody(ctx, o, key, e, "")
}

// oneWithBody is one for an entry and a result of cutBody.
func (c *Client) oneWithBody(ctx context.Context, o operation, key string, e entry, body string) EntryResult {
	if c.mustNotWrite(ctx) {
		return EntryResult{Err: errReadOnly}
	}
	if c.streams != nil && o.queue != "" && len(e)+len(body) <= maxBatchBytes {
		if result, ok := c.streams.call(ctx, o, key, e, body); ok {
			return result
		}
	}
	if body != "" {
		e = e.appendWithBody(make([]byte, 0, len(e)+len(body)*5/4), body, nil)
	}
	if o.action == renewLease {
		o.action = changeVisibility
	}
	if key != "" {
		return c.single(ctx, o, key, e)
	}
	return c.combine(ctx, o, e)
}

// unbatched is like one, for an entry that a batch cannot have. It reports the node's warnings.
func (c *Client) unbatched(ctx context.Context, o operation, e entry) error {
	result, ok := EntryResult{}, false
	if c.streams != nil && len(e) <= maxBatchBytes {
		result, ok = c.streams.call(ctx, o, "", e, "")
	}
	if !ok {
		if o.action == renewLease {
			o.action = changeVisibility
		}
		result = c.single(ctx, o, "", e)
	}
	return c.warnings.report(ctx, o.queue, Ref{}, result).Err
}

// waitingCall is a request whose caller waits.
type waitingCall struct {
	request
	ready chan struct{}
}

var waitingCalls = sync.Pool{New: func() any {
	w := &waitingCall{ready: make(chan struct{}, 1)}
	w.done = func(*request) { w.ready <- struct{}{} }
	return w
}}

// call carries out a write on the stream. It returns false if the write has had no effect and must use HTTP.
func (s *streams) call(ctx context.Context, o operation, key string, e entry, body string) (result EntryResult, ok bool) {
	w := waitingCalls.Get().(*waitingCall)
	w.operation, w.fields, w.body = o, e, body
	if key != "" {
		w.fields, _ = e.withText("IdempotencyKey", key) // sendOperation has checked the UTF-8
	}
	ok, err := s.retry(ctx, w)
	s.closeWrite(&w.request)
	if e, known := errors.AsType[*Error](err); known && w.doubt {
		e.Outcome = Unknown
	} else if !known && err != nil && w.doubt {
		err = &Error{Detail: err.Error(), Outcome: Unknown, Err: err}
	}
	result = EntryResult{MessageID: w.result.MessageID, Duplicate: w.result.Duplicate, State: w.result.State,
		Warnings: w.result.Warnings, Err: err}
	if err == nil && ok { // otherwise a link can still list it
		w.request = request{done: w.done}
		waitingCalls.Put(w)
	}
	return result, ok
}

// retry makes attempts until one has a result, or until all nodes were tried and the retry timeout is over.
func (s *streams) retry(ctx context.Context, w *waitingCall) (ok bool, err error) {
	var end time.Time
	for attempts, moves, pause := 0, 0, firstPause; ; {
		if ok, err = s.attempt(ctx, w); !ok || err == nil {
			return ok, err
		}
		e, known := errors.AsType[*Error](err)
		isMove := errors.Is(err, errClosedByNode) && !isOverloaded(err) ||
			isUnauthorized(err) && w.number != 0 && !s.c.sessions.fixed
		switch {
		case !known:
			return true, err
		case !w.doubt && !s.forced && (e.Code == codeSessionExpired || e.Code == CodeLimitReached):
			return false, nil
		case e.Code == codeOutOfOrder && !w.doubt: // no failed attempt: the node has just stored another send of this client
			s.renumber(w)
			continue
		case (isMove || e.Code == codeSessionExpired && !w.doubt) && moves < freeMoves:
			moves++
			s.renumber(w)
			continue
		case ctx.Err() != nil, !isUnavailable(e) && !(w.doubt && isRefusal(err) && w.err == nil):
			return true, err
		case end.IsZero():
			end = time.Now().Add(s.c.retryFor)
		}
		if w.doubt && w.action == sendMessage && time.Until(end) > keyLife {
			end = time.Now().Add(keyLife) // as over HTTP
		}
		s.renumber(w)
		if attempts++; attempts < len(s.c.bases) && e.Asked == 0 && !isOverloaded(err) {
			continue
		}
		again, early := s.pause(ctx, &w.request, err, pause, end)
		if early { // attempts stays, or calls could end each other's pauses without end
			continue
		}
		if !again {
			return true, err
		}
		attempts, pause = 0, min(2*pause, longestPause)
	}
}

// Codes that only the stream has.
const (
	codeSessionExpired = "session_expired" // the first attempt of a write is too long ago
	codeOutOfOrder     = "out_of_order"    // a later send to the FIFO group was faster. Concurrent calls have no order
	codeMove           = "move"            // the node wants the client to connect again

	codeWebSocketRequired = "websocket_required" // a proxy has removed the header Upgrade
)

// renumber lets the next attempt be a new write, unless an earlier one may have had an effect. The session may have stored its error.
func (s *streams) renumber(w *waitingCall) {
	if !w.doubt {
		s.closeWrite(&w.request)
	}
}

// closeWrite records that a write will not be repeated.
func (s *streams) closeWrite(r *request) {
	if r.number != 0 {
		s.mu.Lock()
		s.closeNumber(r.number)
		s.stopAwaiting(r)
		r.number = 0
		s.mu.Unlock()
	}
}

// attempt sends a write once and waits for its result. It returns false if there is no stream and HTTP will do.
func (s *streams) attempt(ctx context.Context, w *waitingCall) (bool, error) {
	if ctx.Err() != nil {
		return true, endedEarly(ctx)
	}
	w.err = nil
	l, full := s.submit(&w.request)
	for l == nil {
		switch {
		case !w.doubt && !s.forced:
			return false, nil
		case full && !sleep(ctx, firstPause):
			return true, endedEarly(ctx)
		}
		current, err := s.connect(ctx)
		switch {
		case err != nil:
		case w.canUse(current):
			l, full = s.submit(&w.request)
		default:
			l, err = s.repeatAsBefore(ctx, &w.request)
		}
		if err != nil {
			return true, err
		}
		if l == nil && !full {
			return true, &Error{Detail: "the stream has ended before its first operation", Outcome: NotApplied, Err: errClosedByNode}
		}
	}
	select {
	case <-w.ready:
	case <-ctx.Done():
		if s.abandon(l, &w.request) {
			if w.doubt {
				return true, &Error{Detail: "the call ended during its request", Outcome: Unknown, Err: ctx.Err()}
			}
			return true, endedEarly(ctx)
		}
		<-w.ready
	}
	if w.err == nil {
		return true, nil
	}
	if w.err.Status == http.StatusUnauthorized { // the node is closing the stream
		s.mu.Lock()
		l.retire()
		s.mu.Unlock()
	}
	return true, w.err
}

// submit queues a write and returns its link. It returns nil without a connection that the write can use, or if too many numbers are open.
func (s *streams) submit(r *request) (l *link, full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link != nil && time.Since(s.link.heard) > staleLink {
		s.link.retire()
	}
	switch {
	case s.link == nil:
		if !s.forced && !r.doubt { // otherwise the call connects by itself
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
func (s *streams) abandon(l *link, r *request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.pending[r.number] != r {
		return false
	}
	delete(l.pending, r.number)
	if r.sent {
		r.doubt = true
		l.suspect()
	}
	l.signal() // it may be retired
	return true
}
