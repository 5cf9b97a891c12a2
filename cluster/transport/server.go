package transport

import (
	"context"
	"runtime"
	"sync"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/internal/turns"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

// These limit the requests of one member without a response, in bytes. The leader's queue is smaller
// than the total, so the leader decides whose sends are rejected.
const (
	maxHandled        = 64 << 20 // for each turns.Class
	maxHandledInTotal = 4 * maxHandled
)

// Codes of Failures from the transport itself.
const (
	CodeOverloaded = "overloaded"         // the request was not handled
	CodeTooLarge   = "response_too_large" // the request was handled, but its response is too large
)

// Handler handles requests of other members.
type Handler interface {
	// Handle must not block, because it runs on the goroutine that reads the member's stream.
	// sender is the authenticated ID. Handle calls respond exactly once, from any goroutine, even
	// after a cancellation. ctx ends with the stream.
	Handle(ctx context.Context, sender string, req *clusterpb.Request, respond func(*clusterpb.Response))
}

// serveFrames serves the rpc service for one member.
func (p *Port) serveFrames(c *memberConn) {
	stream := NewFrameConn(c, maxMessage)
	e := &exchange{handler: p.opts.Handler, complete: p.opts.Complete, sender: c.peer, memory: p.opts.Memory, out: newOutbox(), shrunk: make(chan struct{}, 1)}
	e.byClass = map[turns.Class]int{}
	e.mayComplete.L = &e.mu
	ctx, cancel := context.WithCancel(p.ctx)
	var writer sync.WaitGroup
	writer.Go(func() {
		e.write(ctx, stream)
		cancel()
		closeQuietly(c) // ends the read
	})
	for range completers {
		writer.Go(e.completeReceives)
	}
	defer writer.Wait()
	defer closeQuietly(c)
	defer cancel()
	err := e.read(ctx, stream)
	p.opts.Logger.Debug("stream from member ended", "member", c.peer, "error", err)
}

// exchange is the stream of one member on the server.
type exchange struct {
	handler  Handler
	complete func(*clusterpb.Response)
	sender   string
	memory   memory.Limit
	shrunk   chan struct{} // holds a token when the outbox has shrunk

	mu      sync.Mutex
	out     outbox
	handled int                 // bytes of requests without a response
	byClass map[turns.Class]int // the parts of handled
	ended   bool                // responses are dropped

	incomplete  incompletes
	mayComplete sync.Cond
}

func (e *exchange) read(ctx context.Context, stream *FrameConn) error {
	defer e.end()
	for {
		var f clusterpb.RequestFrame
		if err := stream.receive(&f); err != nil {
			return err
		}
		for _, req := range f.Requests {
			e.handle(ctx, req)
		}
		if err := e.waitForOutbox(ctx); err != nil {
			return err
		}
	}
}

// handle passes a request to the handler, or rejects it if the member has sent too much.
func (e *exchange) handle(ctx context.Context, req *clusterpb.Request) {
	if req.GetCancel() != 0 {
		e.handler.Handle(ctx, e.sender, req, func(*clusterpb.Response) {})
		return
	}
	id, class, size := req.Id, classOf(req), requestSize(req)
	if !e.admit(class, size) {
		e.push(id, failure(CodeOverloaded, "too many bytes of this member are being handled", false), 0)
		return
	}
	e.handler.Handle(ctx, e.sender, req, func(resp *clusterpb.Response) {
		e.release(class, size)
		e.push(id, resp, size)
	})
}

// requestSize estimates the memory of a request. Only requests with client data can be large.
func requestSize(req *clusterpb.Request) int {
	const rest = 256
	return rest + len(req.GetPropose()) + len(req.GetReceive().GetCommand())
}

func (e *exchange) admit(class turns.Class, size int) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byClass[class]+size > maxHandled || e.handled+size > maxHandledInTotal {
		return false
	}
	e.handled += size
	e.byClass[class] += size
	return true
}

func (e *exchange) release(class turns.Class, size int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.byClass[class] -= size
	if e.byClass[class] == 0 {
		delete(e.byClass, class)
	}
}

// push queues a response and subtracts the size of its request.
func (e *exchange) push(id uint64, resp *clusterpb.Response, size int) {
	received := resp.GetReceive().GetReceive()
	if e.complete == nil || len(received.GetDeliveries()) == 0 {
		e.enqueue(encodeResponse(resp, id), size)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handled -= size
	if !e.ended && e.incomplete.add(incomplete{id, received.Queue, resp}) {
		e.mayComplete.Signal()
	}
}

func (e *exchange) enqueue(it item, size int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handled -= size
	if !e.ended {
		e.out.push(it)
	}
}

func encodeResponse(resp *clusterpb.Response, id uint64) item {
	it, err := encodeItem(resp, id, 0)
	if err != nil {
		it, err = encodeItem(failure(CodeTooLarge, err.Error(), true), id, 0)
	}
	if err != nil { // the member gets no response, and its request times out
		return item{}
	}
	return it
}

func failure(code, cause string, unknown bool) *clusterpb.Response {
	return &clusterpb.Response{Result: &clusterpb.Response_Failure{
		Failure: &clusterpb.Failure{Code: code, Cause: cause, Unknown: unknown},
	}}
}

// waitForOutbox stops reading while the member does not read its responses.
func (e *exchange) waitForOutbox(ctx context.Context) error {
	for e.queued() > e.memory.Share(maxQueued) {
		select {
		case <-e.shrunk:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (e *exchange) queued() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.out.bytes
}

func (e *exchange) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true
	e.out.items, e.out.bytes = nil, 0
	e.mayComplete.Broadcast()
}

// write sends responses until the stream ends. See link.write for the Gosched.
func (e *exchange) write(ctx context.Context, stream *FrameConn) {
	var batch []item
	for {
		select {
		case <-e.out.wake:
		case <-ctx.Done():
			return
		}
		runtime.Gosched()
		for batch = e.take(batch[:0]); len(batch) > 0; batch = e.take(batch[:0]) {
			if err := stream.Send(frame(batch)); err != nil {
				return
			}
			clear(batch)
		}
	}
}

func (e *exchange) take(batch []item) []item {
	e.mu.Lock()
	defer e.mu.Unlock()
	batch = e.out.take(batch)
	for range min(len(e.incomplete.ready), completers) {
		e.mayComplete.Signal()
	}
	select {
	case e.shrunk <- struct{}{}:
	default:
	}
	return batch
}
