package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

const (
	// A frame has at most this many operations and bytes, but always one operation.
	maxFrameOperations = 900 // the node allows 1,000, and the rest is for credits
	maxFrameBytes      = 48 << 10
	// idleLink is how long a connection stays without operations. A node closes it after 50 s.
	idleLink = 40 * time.Second
	// staleLink is the time without a frame after which a connection gets no more writes. It passes only while the process is suspended.
	staleLink = time.Minute
	// closeCodeBase plus an HTTP status is the code with which a node closes a stream after it has sent all results.
	closeCodeBase = 4000
)

// The operations that only the stream has.
const (
	renewLease  = "RenewLease"
	subscribe   = "Subscribe"
	unsubscribe = "Unsubscribe"
	heartbeat   = "Heartbeat"
	peekMessage = "PeekMessage"
)

// frameOrder has all operations, in the order in which a frame lists them.
var frameOrder = []string{sendMessage, renewLease, changeVisibility, returnMessage, deleteMessage, peekMessage, subscribe, unsubscribe, heartbeat}

// link is one connection of the stream. One goroutine reads it and one writes it. The mutex of streams guards the fields after wake.
type link struct {
	s        *streams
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
	unsent        []*request
	pending       map[uint64]*request // by number, sent or not
	subscriptions map[uint64]*subscription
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

// request is an operation on a link.
type request struct {
	operation
	fields entry
	body   string // see cutBody
	number uint64
	time   int64 // Time of the frame with the first attempt of a write
	doubt  bool  // an earlier attempt may have had an effect
	sent   bool  // on the current link

	as     *identity // of the latest attempt of a write
	orphan bool      // an attempt of another caller may have had an effect, which no later error rules out

	result nodeResult
	err    *Error
	// done gets the request once, with its result or error. It runs on the reading goroutine, and must not block.
	done func(*request)
}

// nodeFrame is a frame of a node.
type nodeFrame struct {
	Time         int64        `json:"Time"`
	RawBodies    bool         `json:"RawBodies"` // only in the first frame
	Results      []nodeResult `json:"Results"`
	Subscription uint64       `json:"Subscription"`
	MaxAttempts  *int         `json:"MaxAttempts"`
	SkippedMs    int64        `json:"Skipped"`
	Level        int          `json:"Level"`
	Messages     []pushedJob  `json:"Messages"`
}

type nodeResult struct {
	Number    uint64   `json:"Number"`
	MessageID string   `json:"MessageId"`
	Duplicate bool     `json:"Duplicate"`
	State     State    `json:"State"`
	Lost      []int    `json:"Lost"`
	Messages  []Peeked `json:"Messages"`
	Error     *struct {
		Status     int `json:"status"`
		RetryAfter int `json:"retry_after"`
		errorBody
	} `json:"Error"`
	Warnings *[]Warning `json:"Warnings"`
}

func newLink(s *streams, ws *websocket.Conn, node uint32, id string) *link {
	return &link{s: s, ws: ws, node: node, id: id, wake: make(chan struct{}, 1), heard: time.Now().Round(0),
		pending: map[uint64]*request{}, subscriptions: map[uint64]*subscription{}}
}

// start begins to read and write. The caller holds the mutex.
func (l *link) start() {
	l.watchdog = time.AfterFunc(l.watchStep(), l.watch)
	go l.read()
	go l.write()
}

func (l *link) isIdle() bool { return len(l.pending) == 0 && len(l.subscriptions) == 0 }

func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// add queues an operation. Without done, it has no result. The caller holds the mutex.
func (l *link) add(r *request) {
	if r.sent, r.err = false, nil; r.done != nil {
		l.pending[r.number], l.idle = r, 0
	}
	l.unsent = append(l.unsent, r)
	l.hasRepeats = l.hasRepeats || r.isRepeatedSend()
	l.signal()
}

// retire makes new operations use another connection. The caller holds the mutex.
func (l *link) retire() {
	if l.s.link == l {
		l.s.link = nil
	}
	if !l.retired {
		l.retired = true
		for _, u := range l.subscriptions {
			l.add(&request{operation: operation{action: unsubscribe}, number: u.number})
		}
		l.signal()
	}
}

// leaveNode makes the client begin with another node than that of l.
func (l *link) leaveNode() {
	l.s.c.current.CompareAndSwap(l.node, (l.node+1)%uint32(len(l.s.c.bases)))
}

func (l *link) watchStep() time.Duration {
	return min(time.Second, l.s.c.timeout/4, cmp.Or(l.s.step/2, time.Second))
}

// watch ends a link whose node does not respond, and one that is not used. It replaces a timer for each call.
func (l *link) watch() {
	l.s.mu.Lock()
	if l.silent += l.watchStep(); l.reader.arrived.Swap(false) || !l.owesResult() && !l.abandoned && !l.retired {
		l.hear()
	}
	l.checkSilence()
	if l.idle += l.watchStep(); !l.isIdle() {
		l.idle = 0
	}
	isSilent := l.silent > l.s.c.timeout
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

func (l *link) readFrame(ctx context.Context, f *nodeFrame) error {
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
func (l *link) read() {
	var f nodeFrame
	var finished []*request
	for {
		clear(f.Messages)
		f = nodeFrame{Results: f.Results[:0], Messages: f.Messages[:0]}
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
		if u != nil {
			for i := range f.Messages {
				f.Messages[i].skippedMs = f.SkippedMs
				f.Messages[i].MaxAttempts, f.Messages[i].level = f.MaxAttempts, f.Level
			}
			u.deliver(u, f.Messages, l.clock.leased(f.Time, u.since))
		}
		for _, r := range finished {
			r.done(r)
		}
		clear(finished)
		finished = finished[:0]
	}
}

// finish gives a result to its operation, and returns that. It returns nil for a subscription, and if the call has ended. The caller
// holds the mutex.
func (l *link) finish(result *nodeResult) *request {
	var err *Error
	if e := result.Error; e != nil {
		err = responseError(e.Status, nil, &e.errorBody)
		if err.RetryAfter = time.Duration(e.RetryAfter) * time.Second; isUnavailable(err) && !isOverloaded(err) {
			l.leaveNode()
			defer l.retire()
		}
	}
	if u := l.subscriptions[result.Number]; u != nil {
		delete(l.subscriptions, u.number)
		u.ended <- err
	}
	r := l.pending[result.Number]
	if r != nil {
		delete(l.pending, r.number)
		r.result, r.err = *result, err
		r.doubt = err != nil && (err.Outcome == Unknown || r.orphan)
	}
	return r
}

// end fails all operations of a link.
func (l *link) end(cause error) {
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
		r.err, r.doubt = new(*err), r.doubt || r.sent && err.Outcome == Unknown
		if r.err.Outcome = NotApplied; r.doubt {
			r.err.Outcome = Unknown
		}
		if r.isRepeatedSend() && !isOverloaded(err) {
			l.s.await(r)
		}
	}
	l.s.mu.Unlock()
	go l.ws.CloseNow() // with TLS, it can wait for a node that hangs
	for _, r := range pending {
		r.done(r)
	}
	for _, u := range subscriptions {
		u.ended <- new(*err)
	}
}

// errClosedByNode marks the errors of operations that a node has not taken, because it was closing the stream.
var errClosedByNode = errors.New("the node has closed the stream")

// errorOf explains the end of a link.
func (l *link) errorOf(cause error) *Error {
	if closed, ok := errors.AsType[websocket.CloseError](cause); ok && closed.Code > closeCodeBase {
		code, detail, _ := strings.Cut(closed.Reason, ": ")
		return &Error{Status: int(closed.Code) - closeCodeBase, Code: code, Detail: detail, Outcome: NotApplied, RequestID: l.id, Err: errClosedByNode}
	}
	node := strings.TrimSuffix(l.s.c.bases[l.node], "/v1")
	detail := fmt.Sprintf("no response from %s: the stream has ended: %v", node, cause)
	if errors.Is(cause, os.ErrDeadlineExceeded) {
		detail = fmt.Sprintf("no response from %s in time", node)
	}
	return &Error{Detail: detail, Outcome: Unknown, RequestID: l.id, Err: cause}
}
