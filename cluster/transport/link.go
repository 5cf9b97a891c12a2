package transport

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/internal/turns"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// link sends the calls to one member over one stream. It has two goroutines while the stream is
// open: one connects and writes, the other reads.
type link struct {
	port   *Port
	target string
	ctx    context.Context // ends when the member leaves the cluster
	end    context.CancelFunc
	lastID atomic.Uint64

	memory memory.Limit

	mu      sync.Mutex
	out     outbox
	pending map[uint64]*call
	running bool
	proven  bool          // the running stream has carried a response
	backoff time.Duration // of the last failure
	retryAt time.Time     // calls fail immediately until then
	failure error         // error of the last stream
}

func newLink(p *Port, target string) *link {
	l := &link{port: p, target: target, memory: p.opts.Memory, out: newOutbox(), pending: make(map[uint64]*call)}
	l.ctx, l.end = context.WithCancel(p.ctx)
	return l
}

// enqueue queues a request and opens a stream if necessary.
func (l *link) enqueue(it item, c *call) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.running {
		if wait := time.Until(l.retryAt); wait > 0 {
			return fmt.Errorf("not connected, next attempt in %d ms: %w", wait.Milliseconds()+1, l.failure)
		}
		if !l.port.start(l.run) {
			return errClosed
		}
		l.running, l.proven = true, false
	}
	l.pending[it.id] = c
	l.push(it)
	return l.shed(it)
}

// push queues a request at the turn of its caller. The caller of push holds the mutex.
func (l *link) push(it item) {
	it.Turn = l.out.order.Next(it.Class, len(it.bytes), len(it.bytes))
	l.out.push(it)
}

// shed fails the requests that no longer fit after one was added. It returns the error of that one.
func (l *link) shed(added item) (err error) {
	var rejected []item
	l.out.items, rejected = turns.Shed(&l.out.order, l.out.items, added.Kind, max(l.memory.Share(maxQueued), len(added.bytes)))
	for _, it := range rejected {
		l.out.bytes -= len(it.bytes)
		c := l.pending[it.id]
		delete(l.pending, it.id)
		switch {
		case it.oneWay: // a long poll would stay on the member without its cancellation
			l.push(it)
		case it.id == added.id:
			err = ErrOverloaded
		case c != nil:
			c.finish(nil, &CallError{Target: l.target, Err: ErrOverloaded})
		}
	}
	return err
}

func (l *link) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out.overdue != nil {
		signal(l.out.wake)
	}
}

// abandon gives up a call. It returns nil if the call has a result, which the caller must take.
func (l *link) abandon(id uint64, reason error, receive bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok := l.pending[id]
	if !ok {
		return nil
	}
	sent := c.sent
	if !sent || !receive {
		delete(l.pending, id) // if it is still queued, take skips it
		return &CallError{Target: l.target, Sent: sent, Err: reason}
	}
	c.late = true
	return &CallError{Target: l.target, Sent: sent, Err: errors.Join(reason, l.cancel(id))}
}

// stopWaiting ends a long poll on the member. The caller still waits for the response.
func (l *link) stopWaiting(id uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.pending[id]; ok {
		if err := l.cancel(id); err != nil {
			delete(l.pending, id)
			return &CallError{Target: l.target, Sent: c.sent, Err: err}
		}
	}
	return nil
}

// cancel ends a long poll on the member. The caller holds the mutex.
func (l *link) cancel(id uint64) error {
	it, err := encodeItem(&clusterpb.Request{Op: &clusterpb.Request_Cancel{Cancel: id}}, l.lastID.Add(1), 0)
	if err != nil {
		return fmt.Errorf("cancel: %w", err)
	}
	it.oneWay = true
	it.Class = turns.Class{Caller: l.pending[id].caller, Kind: turns.Other} // so it follows the long poll
	l.push(it)
	return nil
}

// depose ends the calls that only a leader can respond to. Late responses are dropped.
func (l *link) depose() {
	l.mu.Lock()
	var ended []*call
	for id, c := range l.pending {
		if c.ofLeader && !c.late {
			ended = append(ended, c)
			delete(l.pending, id)
		}
	}
	l.mu.Unlock()
	for _, c := range ended {
		c.finish(nil, &CallError{Target: l.target, Sent: c.sent, Err: ErrDeposed})
	}
}

// run serves one stream.
func (l *link) run() {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	err := l.exchange(ctx)
	if l.port.ctx.Err() != nil {
		err = errClosed
	}
	l.port.opts.Logger.Debug("stream to member ended", "member", l.target, "error", err)
	l.fail(err)
}

// exchange opens the stream and uses it until it fails.
func (l *link) exchange(ctx context.Context) error {
	conn, err := l.port.dialMember(ctx, l.target, serviceRPC, openTimeout)
	if err != nil {
		return err
	}
	defer closeQuietly(conn)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	context.AfterFunc(ctx, func() { closeQuietly(conn) }) // ends a read or write
	stream := NewFrameConn(conn, maxMessage)
	var reader sync.WaitGroup
	reader.Go(func() { cancel(l.read(stream)) })
	err = l.write(ctx, stream)
	cancel(err)
	reader.Wait()
	return context.Cause(ctx)
}

// write sends queued requests until the stream ends. Gosched lets other callers queue their
// requests first. Without it, most frames would contain one request.
func (l *link) write(ctx context.Context, stream *FrameConn) error {
	var batch []item
	for {
		select {
		case <-l.out.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		runtime.Gosched()
		for batch = l.take(batch[:0]); len(batch) > 0; batch = l.take(batch[:0]) {
			l.port.sentRequests.Add(uint64(len(batch)))
			l.port.sentFrames.Add(1)
			if err := stream.Send(frame(batch)); err != nil {
				return fmt.Errorf("send frame: %w", err)
			}
			clear(batch)
		}
	}
}

// take moves the requests of the next frame to batch and marks them as sent. It skips abandoned
// ones, and returns nothing only if the queue is empty.
func (l *link) take(batch []item) []item {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(batch) == 0 && len(l.out.items) > 0 {
		kept := batch
		for _, it := range l.out.take(batch) {
			if it.oneWay {
				kept = append(kept, it)
			} else if c, ok := l.pending[it.id]; ok {
				c.sent = true
				kept = append(kept, it)
			}
		}
		batch = kept
	}
	return batch
}

// read passes responses to their callers until the stream ends.
func (l *link) read(stream *FrameConn) error {
	var calls []*call
	for {
		var f clusterpb.ResponseFrame
		if err := stream.receive(&f); err != nil {
			return fmt.Errorf("stream ended: %w", err)
		}
		calls = l.claim(f.Responses, calls[:0])
		for i, c := range calls {
			switch {
			case c == nil: // abandoned
			case c.late:
				if late := l.port.opts.Undelivered; late != nil {
					late(l.target, f.Responses[i])
				}
			default:
				c.finish(f.Responses[i], nil)
			}
		}
		clear(calls)
	}
}

// claim removes the calls of these responses from the pending ones. A call is nil if nobody waits
// for it.
func (l *link) claim(responses []*clusterpb.Response, calls []*call) []*call {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.proven = true
	for _, r := range responses {
		calls = append(calls, l.pending[r.Id])
		delete(l.pending, r.Id)
	}
	return calls
}

// fail ends all calls of a failed stream and sets the time of the next attempt.
func (l *link) fail(err error) {
	l.mu.Lock()
	failed := l.pending
	l.pending = make(map[uint64]*call)
	l.out = newOutbox()
	l.running = false
	l.failure = err
	l.backoff = min(2*l.backoff, maxBackoff)
	if l.proven || l.backoff == 0 {
		l.backoff = minBackoff
	}
	l.retryAt = time.Now().Add(l.backoff)
	l.mu.Unlock()
	for _, c := range failed {
		if !c.late {
			c.finish(nil, &CallError{Target: l.target, Sent: c.sent, Err: err})
		}
	}
}
