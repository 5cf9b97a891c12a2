package transport

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/internal/turns"
)

// ErrOverloaded is the cause of a CallError if too many requests wait for the member.
var ErrOverloaded = errors.New("too many bytes are waiting for the member")

// CallError means that a call got no response.
type CallError struct {
	Target string
	// Sent is false if the request did not leave this process, so that a retry is safe. Otherwise
	// the request may have been applied.
	Sent bool
	Err  error
}

func (e *CallError) Error() string { return fmt.Sprintf("call %s: %v", e.Target, e.Err) }

// Unwrap returns the cause.
func (e *CallError) Unwrap() error { return e.Err }

// call is one waiting caller. It is reused.
type call struct {
	done chan struct{} // holds a token when resp or err is set
	resp *clusterpb.Response
	err  error
	sent bool // uses the link's mutex while the call is pending
	late bool // the caller has gone: the response goes to Options.Undelivered

	caller   uint64 // see turns.Class
	ofLeader bool   // only the leader can respond
}

func newCall() *call { return &call{done: make(chan struct{}, 1)} }

func (c *call) finish(resp *clusterpb.Response, err error) {
	c.resp, c.err = resp, err
	c.done <- struct{}{}
}

// Call sends req to a member and waits for its response, which may be a Failure. The remaining time
// of ctx is sent too. All errors are *CallError. If ctx ends, a receive or wait is cancelled on the member.
// Call does not change req.
//
// All calls to a member share one stream. After a failure, calls fail immediately until the
// back-off of 50 ms to 1 s is over.
func (p *Port) Call(ctx context.Context, target string, req *clusterpb.Request) (*clusterpb.Response, error) {
	return p.CallUntil(ctx, nil, target, req)
}

// CallUntil is Call for long polls. When enough is closed, the member ends the long poll and
// responds.
func (p *Port) CallUntil(ctx context.Context, enough <-chan struct{}, target string, req *clusterpb.Request) (*clusterpb.Response, error) {
	if err := ctx.Err(); err != nil {
		return nil, &CallError{Target: target, Err: err}
	}
	l, err := p.link(target)
	if err != nil {
		return nil, &CallError{Target: target, Err: err}
	}
	id := l.lastID.Add(1)
	it, err := encodeItem(req, id, timeoutMs(ctx))
	if err != nil {
		return nil, &CallError{Target: target, Err: err}
	}
	it.patient, it.Class = req.Patient, classOf(req)
	c := p.calls.Get().(*call)
	c.ofLeader, c.caller = onlyLeaderAnswers(req), it.Caller
	if err := l.enqueue(it, c); err != nil {
		p.calls.Put(c)
		return nil, &CallError{Target: target, Err: err}
	}
	for {
		select {
		case <-c.done:
			return p.result(c)
		case <-enough:
			if err := l.stopWaiting(id); err != nil {
				return nil, err
			}
			enough = nil
		case <-ctx.Done():
			if err := l.abandon(id, ctx.Err(), req.GetReceive() != nil || req.GetWait() != nil); err != nil {
				return nil, err // c is not reused
			}
			<-c.done // the response or the end of the stream came first
			return p.result(c)
		}
	}
}

// result returns the result of c and puts c back into the pool.
func (p *Port) result(c *call) (*clusterpb.Response, error) {
	resp, err := c.resp, c.err
	*c = call{done: c.done}
	p.calls.Put(c)
	return resp, err
}

// Flush sends the patient requests that wait for a frame to a member.
func (p *Port) Flush(target string) {
	p.mu.Lock()
	l := p.links[target]
	p.mu.Unlock()
	if l != nil {
		l.flush()
	}
}

// ErrDeposed is the cause of a CallError if the member is no longer the leader.
var ErrDeposed = errors.New("the member is not the leader any more")

// Depose ends all calls to a former leader that only a leader can respond to. It may be stopped
// without closing its connections.
func (p *Port) Depose(target string) {
	p.mu.Lock()
	l := p.links[target]
	p.mu.Unlock()
	if l != nil {
		l.depose()
	}
}

func onlyLeaderAnswers(req *clusterpb.Request) bool {
	switch req.Op.(type) {
	case *clusterpb.Request_Propose, *clusterpb.Request_Receive, *clusterpb.Request_Read, *clusterpb.Request_Wait:
		return true
	}
	return false
}

// classOf returns whose turn a request takes. Requests without a command are small, and count as
// those of the cluster itself.
func classOf(req *clusterpb.Request) turns.Class {
	if receive := req.GetReceive(); receive != nil {
		return turns.ClassOf(receive.Command)
	}
	return turns.ClassOf(req.GetPropose())
}

// timeoutMs returns the remaining time of ctx, at least 1, or 0 without a deadline.
func timeoutMs(ctx context.Context) int64 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return max(1, time.Until(deadline).Milliseconds())
}

// link returns the link to target.
func (p *Port) link(target string) (*link, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}
	l := p.links[target]
	if l == nil {
		l = newLink(p, target)
		p.links[target] = l
	}
	return l, nil
}

// errClosed is the cause of every call on a closed port.
var errClosed = errors.New("the cluster port is closed")
