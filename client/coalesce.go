package client

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"
)

// maxBatchBytes limits the JSON of the entries in a batch. The cluster allows 1 MiB of bodies and
// attributes, which never need less space in JSON.
const maxBatchBytes = 1 << 20

// longestLineWait limits how long calls wait for a batch, because the requests before it may hang.
const longestLineWait = 250 * time.Millisecond

// errGoAlone is the result of a call whose batch has had no effect, and that needs its own request.
var errGoAlone = errors.New("the batch was rejected")

// coalescer combines concurrent calls into batches, because a request costs far more than a
// message. The next request begins as soon as none is in flight, if at least as many calls wait as
// are in flight, or after longestLineWait. So a few callers do not wait for each other.
type coalescer struct {
	send func(context.Context, operation, []entry) []EntryResult

	mu    sync.Mutex
	lines map[operation]*line // only those with calls in flight
}

// line has the calls of one operation. The mutex of the coalescer guards it and its calls.
type line struct {
	inFlight int // calls
	waiting  []*waiter
	starting bool // a goroutine is about to take the next batch
	hasTimer bool // endWait will run. Batches do not reset it, because a timer for each costs CPU time
}

// waiter is a call that waits for the result of a batch.
type waiter struct {
	ctx    context.Context
	entry  entry
	result chan EntryResult // has capacity 1, because the call may have ended
	ended  bool
	batch  *batch // nil until the request begins
}

// batch is one request for several calls. Its context ends with the last of them.
type batch struct {
	ctx     context.Context
	cancel  context.CancelFunc
	waiters []*waiter
	left    int // calls that have not ended early
}

// enter returns nil if the call can send its own request, and must call leave afterwards. Otherwise
// the call waits for a batch.
func (s *coalescer) enter(ctx context.Context, o operation, e entry) *waiter {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lines[o]
	if l == nil {
		l = &line{}
		s.lines[o] = l
	}
	if l.inFlight <= 1 && len(l.waiting) == 0 {
		l.inFlight++
		return nil
	}
	w := &waiter{ctx: ctx, entry: e, result: make(chan EntryResult, 1)}
	l.waiting = append(l.waiting, w)
	s.advance(o, l)
	return w
}

// leave records the end of a request with n calls.
func (s *coalescer) leave(o operation, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lines[o]
	l.inFlight -= n
	s.advance(o, l)
}

// advance starts a request if enough calls wait, and forgets a line without calls.
func (s *coalescer) advance(o operation, l *line) {
	switch {
	case l.starting:
	case len(l.waiting) > 0 && len(l.waiting) >= l.inFlight:
		l.starting = true
		go s.run(o, l)
	case l.inFlight == 0:
		delete(s.lines, o)
	case len(l.waiting) > 0 && !l.hasTimer:
		l.hasTimer = true
		time.AfterFunc(longestLineWait, func() { s.endWait(o, l) })
	}
}

// endWait starts a request for the calls that wait, however few they are.
func (s *coalescer) endWait(o operation, l *line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.hasTimer = false
	if !l.starting && len(l.waiting) > 0 {
		l.starting = true
		go s.run(o, l)
	}
}

// take returns the batch for a request that advance has started, or nil.
func (s *coalescer) take(o operation, l *line) *batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := l.nextBatch()
	if b != nil {
		l.inFlight += len(b.waiters)
	}
	l.starting = false
	s.advance(o, l)
	return b
}

// nextBatch returns the first calls that wait, or nil if all of them have ended.
func (l *line) nextBatch() *batch {
	b, bytes := &batch{}, 0
	for len(l.waiting) > 0 && len(b.waiters) < MaxBatch {
		w := l.waiting[0]
		if !w.ended {
			if bytes += len(w.entry); bytes > maxBatchBytes && len(b.waiters) > 0 {
				break
			}
			b.waiters, w.batch = append(b.waiters, w), b
		}
		l.waiting[0], l.waiting = nil, l.waiting[1:]
	}
	if len(b.waiters) == 0 {
		return nil
	}
	b.left = len(b.waiters)
	b.ctx, b.cancel = latestContext(b.waiters)
	return b
}

// latestContext returns a context that ends with the latest deadline of the calls.
func latestContext(waiters []*waiter) (context.Context, context.CancelFunc) {
	ctx := context.WithoutCancel(waiters[0].ctx)
	var latest time.Time
	for _, w := range waiters {
		deadline, ok := w.ctx.Deadline()
		if !ok {
			return context.WithCancel(ctx)
		}
		if deadline.After(latest) {
			latest = deadline
		}
	}
	return context.WithDeadline(ctx, latest)
}

func (s *coalescer) run(o operation, l *line) {
	runtime.Gosched() // calls often come in bursts, and the rest of this one can join the batch
	b := s.take(o, l)
	if b == nil {
		return
	}
	defer b.cancel()
	entries := make([]entry, len(b.waiters))
	for i, w := range b.waiters {
		entries[i] = w.entry
	}
	for i, r := range s.send(b.ctx, o, entries) {
		b.waiters[i].result <- r
	}
	runtime.Gosched() // callers with results often send again, and can be part of the next batch
	s.leave(o, len(b.waiters))
}

// abandon ends a call before its result, and returns its error. The other calls continue.
func (s *coalescer) abandon(w *waiter) *Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.ended = true
	if w.batch == nil {
		return endedEarly(w.ctx)
	}
	if w.batch.left--; w.batch.left == 0 {
		w.batch.cancel()
	}
	return endedDuringRequest(w.ctx)
}

// combine carries out an operation for one message, alone or together with concurrent calls.
func (c *Client) combine(ctx context.Context, o operation, e entry) EntryResult {
	w := c.calls.enter(ctx, o, e)
	if w == nil {
		defer c.calls.leave(o, 1)
		return c.single(ctx, o, "", e)
	}
	r := c.calls.await(w)
	if r.Err == errGoAlone {
		return c.single(ctx, o, "", e)
	}
	return r
}

// await returns the result of a call, or its error if its context ends first.
func (s *coalescer) await(w *waiter) EntryResult {
	select {
	case r := <-w.result:
		return r
	case <-w.ctx.Done():
	}
	select {
	case r := <-w.result:
		return r
	default:
		return EntryResult{Err: s.abandon(w)}
	}
}

// each carries out an operation for all entries, and returns their results. If the cluster rejects
// the request because of one entry, each half is sent again. So only invalid entries fail.
// After a proxy's rejection, each call gets errGoAlone, because the halves could be retried for long.
func (c *Client) each(ctx context.Context, o operation, entries []entry) []EntryResult {
	if len(entries) == 1 {
		return []EntryResult{c.single(ctx, o, "", entries[0])}
	}
	r := o.call("", batchBody(o.action, entries), nil)
	r.shared, r.needsProbe = true, o.action == sendMessage && r.key != ""
	r.hasKeys = r.needsProbe && !slices.ContainsFunc(entries, entry.canBeStoredTwice)
	began := time.Now()
	results, err := c.doBatch(ctx, o, &r, len(entries))
	switch half := len(entries) / 2; {
	case isInvalid(err), isTooNew(err):
		return append(c.each(ctx, o, entries[:half]), c.each(ctx, o, entries[half:])...)
	case r.goesAlone(err) && r.wasRejected && r.needsProbe:
		r.doubt = began
		results, err = c.probeWithFirst(ctx, o, &r, entries)
	case r.goesAlone(err):
		err = errGoAlone
	}
	for len(results) < len(entries) {
		results = append(results, EntryResult{Err: copyOf(err)})
	}
	return results
}

// probeWithFirst sends the first message with the key of a batch whose probe has not passed, as at
// a firewall that bans unknown fields. The error is for the entries that have no result.
func (c *Client) probeWithFirst(
	ctx context.Context, o operation, r *call, entries []entry,
) ([]EntryResult, error) {
	first := c.single(ctx, o, r.key, entries[0])
	switch isStored := hasCode(first.Err, CodeKeyReused); {
	case isKeyFree(first.Err):
		return []EntryResult{first}, errGoAlone
	case isStored && r.hasKeys:
		return nil, errGoAlone
	case isStored && !r.outlivesKey():
		return c.doBatch(ctx, o, r, len(entries))
	}
	if e, ok := errors.AsType[*Error](first.Err); ok {
		e.Outcome = Unknown
		return nil, e
	}
	return nil, &Error{Detail: first.Err.Error(), Outcome: Unknown, RequestID: r.id, Err: first.Err}
}

// goesAlone reports whether a proxy may have rejected a shared request for its size or for one of
// its entries, as a firewall does, and no attempt has had an effect.
func (r *call) goesAlone(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || !r.shared || !r.doubt.IsZero() {
		return false
	}
	return e.foreign && e.Status >= 300 && !meansLater(e.Status) || e.Status == http.StatusForbidden
}

func (e entry) canBeStoredTwice() bool {
	return !bytes.Contains(e, []byte(`"`+keyField+`":"`)) || bytes.Contains(e, []byte(`"IfExists":"signal"`))
}

// probe asks whether a proxy's rejection has replaced the response to a stored batch. It uses the
// batch's idempotency key for a message to a missing set, which no node stores.
func (c *Client) probe(ctx context.Context, r *call, base string, began time.Time) {
	probe := call{method: r.method, path: r.path, token: r.token, id: r.id, inLane: r.inLane,
		key: r.key, expect: r.expect}
	unstorable := entry(`"MessageBody":"` + r.key + `","Set":"` + r.key + `"`)
	_, err := c.attempt(ctx, &probe, base, batchBody(sendMessage, []entry{unstorable}))
	e, ok := errors.AsType[*Error](err)
	switch isStored := ok && e.Status == http.StatusConflict; {
	case isKeyFree(err), isStored && r.hasKeys:
		r.needsProbe = false
	case isStored:
		r.doubt = began
	default:
		r.isHidden = true
	}
}

// isKeyFree reports whether a node has accepted a send, or rejected it for good but not for its key.
func isKeyFree(err error) bool {
	e, ok := errors.AsType[*Error](err)
	isFinal := ok && !e.foreign && slices.Contains([]int{400, 403, 404, 409, 413}, e.Status)
	return err == nil || isFinal && e.Code != CodeKeyReused || hasCode(err, CodeQueueFull)
}

// isInvalid reports whether the cluster has rejected the content of a request.
func isInvalid(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Outcome == NotApplied && (e.Status == http.StatusBadRequest && !e.foreign || e.Status == http.StatusRequestEntityTooLarge)
}

// isTooNew reports whether the cluster has rejected a field that not all of its nodes know.
func isTooNew(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Outcome == NotApplied && e.Code == CodeUpgradeUnfinished
}

// copyOf returns an error that its caller can change.
func copyOf(err error) error {
	if e, ok := err.(*Error); ok {
		return new(*e)
	}
	return err
}
