package stream

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"os"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

const (
	// A frame has at most this many operations and bytes, but always one operation.
	maxFrameOperations = 900 // the node allows 1,000, and the rest is for credits
	maxFrameCredits    = 100
	maxFrameBytes      = 48 << 10
	// idleLink is how long a connection stays without operations. A node closes it after 50 s.
	idleLink = 40 * time.Second
	// staleLink is the time without a frame after which a connection gets no more writes. It passes only while the process is suspended.
	staleLink = time.Minute
	// closeCodeBase plus an HTTP status is the code with which a node closes a stream after it has sent all results.
	closeCodeBase = 4000
)

// The operations that have rules of their own.
const (
	sendMessage = "SendMessage"
	subscribe   = "Subscribe"
	unsubscribe = "Unsubscribe"
	heartbeat   = "Heartbeat"
	peekMessage = "PeekMessage"
)

// frameOrder has all operations, in the order in which a frame lists them.
var frameOrder = []string{
	sendMessage, "RenewLease", "ChangeMessageVisibility", "ReturnMessage", "DeleteMessage", peekMessage, subscribe, unsubscribe, heartbeat,
}

// Link is one connection of the stream. One goroutine reads it and one writes it. The mutex of the session guards the fields after wake.
type Link struct {
	s        *Session
	ws       *websocket.Conn
	node     uint32 // index of its address
	id       string // request ID for the log of the node
	as       *identity
	raw      *rawframe.Writer[string] // Only the writing goroutine uses it. It is nil if the node takes no binary frames.
	received bytes.Buffer
	reader   frameReader
	clock    linkClock     // only the reading goroutine uses it
	wake     chan struct{} // holds a token if there may be something to write, or the link has ended

	time          int64 // of the latest frame of the node
	unsent        []*Request
	pending       map[uint64]*Request // by number, sent or not
	subscriptions map[uint64]*Subscription
	heard         time.Time     // when the latest frame came, by the wall clock, which goes on while the machine sleeps
	silent        time.Duration // for how long the node has owed a frame
	idle          time.Duration // for how long there has been no operation
	abandoned     bool          // since the latest frame, a call has ended before its result
	watchdog      *time.Timer
	retired       bool // it gets no new operations, and closes when it is idle
	ended         bool
	hasRepeats    bool // unsent must be sorted
	vigil
}

// Request is an operation on a link.
type Request struct {
	Queue, Action string
	Fields        []byte // JSON without braces
	Body          string // see AppendWithBody

	number uint64
	time   int64 // Time of the frame with the first attempt of a write
	Doubt  bool  // an earlier attempt may have had an effect
	sent   bool  // on the current link

	as     *identity // of the latest attempt of a write
	orphan bool      // an attempt of another caller may have had an effect, which no later error rules out

	Result Result
	Err    *Error
	// Done gets the request once, with its result or error. It runs on the reading goroutine, and must not block.
	Done func(*Request)
}

// Handshake describes how a WebSocket was opened.
type Handshake struct {
	Node          uint32 // index of its address
	RequestID     string
	Token, Caller string // Two tokens have the same Caller if the cluster shares their sessions.
	Began         time.Time
}

// Open reads the first frame of a connection. It closes the connection if that fails.
func (s *Session) Open(ctx context.Context, ws *websocket.Conn, h Handshake) (*Link, error) {
	l := &Link{s: s, ws: ws, node: h.Node, id: h.RequestID, as: &identity{token: h.Token, caller: h.Caller},
		wake: make(chan struct{}, 1), heard: time.Now().Round(0),
		pending: map[uint64]*Request{}, subscriptions: map[uint64]*Subscription{}}
	var hello nodeFrame
	if err := l.readFrame(ctx, &hello); err != nil {
		l.Discard()
		return nil, err
	}
	l.time, l.clock = hello.Time, linkClock{h.Began, hello.Time}
	if hello.RawBodies {
		l.raw = &rawframe.Writer[string]{}
	}
	return l, nil
}

// Discard closes a link that the session does not use.
func (l *Link) Discard() { _ = l.ws.CloseNow() }

// start begins to read and write. The caller holds the mutex.
func (l *Link) start() {
	l.watchdog = time.AfterFunc(l.watchStep(), l.watch)
	go l.read()
	go l.write()
}

func (l *Link) isIdle() bool { return len(l.pending) == 0 && len(l.subscriptions) == 0 }

func (l *Link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// add queues an operation. Without Done, it has no result. The caller holds the mutex.
func (l *Link) add(r *Request) {
	if r.sent, r.Err = false, nil; r.Done != nil {
		l.pending[r.number], l.idle = r, 0
	}
	l.unsent = append(l.unsent, r)
	l.hasRepeats = l.hasRepeats || r.isRepeatedSend()
	l.signal()
}

// retire makes new operations use another connection. The caller holds the mutex.
func (l *Link) retire() {
	if l.s.link == l {
		l.s.link = nil
	}
	if !l.retired {
		l.retired = true
		for _, u := range l.subscriptions {
			l.add(&Request{Action: unsubscribe, number: u.number})
		}
		l.signal()
	}
}

// leaveNode makes the client begin with another node than that of l.
func (l *Link) leaveNode() {
	l.s.Current.CompareAndSwap(l.node, (l.node+1)%uint32(len(l.s.Bases)))
}

func (l *Link) watchStep() time.Duration {
	return min(time.Second, l.s.Timeout/4, cmp.Or(l.s.step/2, time.Second))
}

// watch ends a link whose node does not respond, and one that is not used. It replaces a timer for each call.
func (l *Link) watch() {
	l.s.mu.Lock()
	if l.silent += l.watchStep(); l.reader.arrived.Swap(false) || !l.owesResult() && !l.abandoned && !l.retired {
		l.hear()
	}
	l.checkSilence()
	if l.idle += l.watchStep(); !l.isIdle() {
		l.idle = 0
	}
	isSilent := l.silent > l.s.Timeout
	if l.idle > idleLink || l.idle > 0 && l != l.s.link { // see repeatAsBefore
		l.retire()
	}
	if !l.ended {
		l.watchdog.Reset(l.watchStep())
	}
	l.s.mu.Unlock()
	if isSilent {
		l.end(os.ErrDeadlineExceeded)
	}
}

func (l *Link) readFrame(ctx context.Context, f *nodeFrame) error {
	kind, r, err := l.ws.Reader(ctx)
	if err != nil {
		return err
	}
	if l.received.Reset(); l.received.Cap() > 4<<20 {
		l.received = bytes.Buffer{}
	}
	l.reader.Reader = r
	if _, err := l.received.ReadFrom(&l.reader); err != nil {
		return err
	}
	return f.decode(kind, l.received.Bytes())
}

// read hands out results and jobs until the link ends.
func (l *Link) read() {
	var f nodeFrame
	var finished []*Request
	for {
		f = nodeFrame{Results: f.Results[:0]}
		if err := l.readFrame(context.Background(), &f); err != nil {
			l.end(err)
			return
		}
		l.s.mu.Lock()
		l.time, l.heard, l.abandoned = f.Time, time.Now().Round(0), false
		l.hear()
		u := l.subscriptions[f.Subscription]
		for i := range f.Results {
			if r := l.finish(&f.Results[i]); r != nil {
				finished = append(finished, r)
			}
		}
		if l.retired {
			l.signal()
		}
		l.s.mu.Unlock()
		for _, r := range finished {
			r.Done(r)
		}
		clear(finished)
		finished = finished[:0]
		if u == nil {
			continue
		}
		if err := u.Deliver(f.jobs, l.clock.leased(f.Time, u.since)); err != nil {
			l.end(err)
			return
		}
	}
}

// finish gives a result to its operation, and returns that. It returns nil for a subscription, and if the call has ended. The caller
// holds the mutex.
func (l *Link) finish(result *Result) *Request {
	err := result.Error
	if err != nil && err.needsOtherNode() {
		l.leaveNode()
		defer l.retire()
	}
	if u := l.subscriptions[result.Number]; u != nil {
		delete(l.subscriptions, u.number)
		u.Ended <- err
	}
	r := l.pending[result.Number]
	if r != nil {
		delete(l.pending, r.number)
		r.Result, r.Err = *result, err
		r.Doubt = err != nil && (err.mayHaveEffect() || r.orphan)
	}
	return r
}

// end fails all operations of a link.
func (l *Link) end(cause error) {
	err := l.errorOf(cause)
	l.s.mu.Lock()
	if l.ended {
		l.s.mu.Unlock()
		return
	}
	if !l.retired && err.Status != http.StatusUnauthorized {
		l.leaveNode()
	}
	pending, subscriptions := l.pending, l.subscriptions
	l.ended, l.pending, l.subscriptions, l.unsent = true, nil, nil, nil
	l.retire()
	l.signal()
	l.watchdog.Stop()
	l.hear() // ends the search
	for _, r := range pending {
		r.Err, r.Doubt = new(*err), r.Doubt || r.sent && err.mayHaveEffect()
		if r.Err.Outcome = notApplied; r.Doubt {
			r.Err.Outcome = unknown
		}
		if r.isRepeatedSend() && !err.isOverload() {
			l.s.await(r)
		}
	}
	l.s.mu.Unlock()
	go l.ws.CloseNow() // with TLS, it can wait for a node that hangs
	for _, r := range pending {
		r.Done(r)
	}
	for _, u := range subscriptions {
		u.Ended <- err
	}
}

// IsOpen reports whether a write has a number, under which the cluster may know it.
func (r *Request) IsOpen() bool { return r.number != 0 }
