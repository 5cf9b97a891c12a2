package stream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

const (
	// maxOpenOperations is how many operations of a stream can be without a written result. The node then stops reading.
	maxOpenOperations = 4_000
	// closeCodeBase plus an HTTP status is the code with which the node closes a stream. It promises that every operation without a
	// result had no effect.
	closeCodeBase = 4000
	// maxCloseReason is the limit of the WebSocket protocol.
	maxCloseReason = 123
)

// errMove ends a stream whose client should connect again, to any node.
var errMove = &errcode.Error{Code: apierror.CodeMove}

// stream is the WebSocket of one client (sdk/stream.md). One goroutine reads it. Each subscription has a goroutine that writes its
// jobs, and another one exists while there are results to write.
type stream struct {
	pushing sync.RWMutex // pushes share it (see pause.go). Take it before mu

	hub         *Hub
	caller      auth.Caller
	id          string // of the request that opened it
	session     string
	countsTries bool // see wire.CountsTries
	rollbacks   bool // see wire.KnowsRollbacks
	editions    bool // see wire.KnowsEditions
	wantsLevel  bool // see wire.WantsLevel
	rawBodies   bool // both sides can send binary frames
	ws          *websocket.Conn
	socket      net.Conn
	ctx         context.Context // ends when the stream begins to close
	cancel      context.CancelFunc
	handles     handleDecoder // only the reading goroutine uses it
	idle        bool          // the last frame had neither writes nor credit. Only the reading goroutine uses it
	out         *outlet

	heardMS   atomic.Int64 // when the client's last frame began
	opened    time.Time
	firstTime time.Time // of the node, at that moment

	mu            sync.Mutex
	changed       sync.Cond // signals that open is lower, or that a subscription or the stream has ended
	open          int       // operations without a written result, except subscriptions
	subscriptions map[uint64]*subscription
	held          map[string]*heldJobs // for each queue for which the worker is listed
	results       *bytes.Buffer        // that wait for the writer; nil: none
	resultCount   int
	resultMemory  quota.Holding
	overdue       *time.Timer // not nil: the results are held back
	unawaited     []pushedJob // the latest ones whose deletes can be patient
	panicked      bool        // so open may never reach 0
	writing       bool
	ending        bool
	lifetime      *time.Timer
}

func newStream(h *Hub, by auth.Caller, requestID string, ws *websocket.Conn, out *outlet, session string) *stream {
	st := &stream{hub: h, caller: by, id: requestID, session: strings.Clone(session), ws: ws, socket: out.socket, out: out}
	st.caller.Request = nil // no operation is part of the audit trail
	st.ctx, st.cancel = context.WithCancel(cluster.WithRequestID(context.Background(), requestID))
	st.firstTime, st.opened = h.RealTime().Round(0), time.Now()
	st.changed.L = &st.mu
	return st
}

// start greets the client and begins to read. A stream ends with its token, or else after some time, so that clients spread over
// nodes that have come back.
func (st *stream) start() {
	life, reason := st.hub.Life, errMove
	life += rand.N(life)
	if left := st.caller.Expires.Sub(st.hub.RealTime()); !st.caller.Expires.IsZero() && left < life {
		life, reason = left, &errcode.Error{Code: auth.CodeTokenExpired}
	}
	hello := fmt.Appendf(st.beginFrame(nil), `,"MaxLevel":%d`, fsm.MaxLevel)
	if st.rawBodies {
		hello = append(hello, `,"RawBodies":true`...)
	}
	st.write(append(hello, '}'))
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.ending {
		st.lifetime = time.AfterFunc(life, func() { st.end(reason) })
		go st.read()
	}
}

func (st *stream) callerName() string { return st.hub.Metrics.Callers.Name(st.caller.ID) }

// recover lets a panic end only the stream. Defer it in each goroutine.
func (st *stream) recover() {
	if p := recover(); p != nil {
		st.hub.Logger.Error("stream failed", "request_id", st.id, "caller", st.callerName(),
			"error", fmt.Errorf("panic: %v\n%s", p, debug.Stack()))
		st.mu.Lock()
		st.panicked = true
		st.changed.Broadcast()
		st.mu.Unlock()
		st.abort()
	}
}

// read handles frames until the stream ends. After a frame of an idle worker, a new goroutine goes on, because its stack is small.
func (st *stream) read() {
	defer st.recover()
	for st.awaitRoom() {
		_ = st.socket.SetReadDeadline(time.Now().Add(st.hub.Silence)) // after an error, the read fails, too
		kind, r, err := st.ws.Reader(context.Background())
		if err != nil {
			st.abort()
			return
		}
		st.heardMS.Store(time.Now().UnixMilli())
		if err := st.readFrame(kind, r); err != nil {
			if e, ok := errors.AsType[*errcode.Error](err); ok {
				st.end(e)
			} else {
				st.abort()
			}
			return
		}
		if st.idle {
			go st.read()
			return
		}
	}
}

// awaitRoom waits until a full frame of operations can be open. It returns false if the stream is ending.
func (st *stream) awaitRoom() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	for st.open > maxOpenOperations-MaxFrameOperations && !st.ending {
		st.changed.Wait()
	}
	return !st.ending
}

// take counts operations whose results the stream must write before it closes. It returns false if the stream is ending.
func (st *stream) take(operations int) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.ending {
		st.open += operations
	}
	return !st.ending
}

// closeOperation ends an operation whose result does not go through respond.
func (st *stream) closeOperation() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.open--
	st.changed.Broadcast()
}

// Workers get the age of a lease from the differences between the times of frames. The time of a node can jump or stand still, so a
// stream reads it once and continues on the monotonic clock.

// maxStreamDrift is how far the time of a stream may be from that of its node. Writes with a much older or newer time are rejected.
const maxStreamDrift = 2 * time.Minute

func (st *stream) timeAt(moment time.Time) time.Time { return st.firstTime.Add(moment.Sub(st.opened)) }

// beginFrame appends the start of a frame, which every frame of the node has.
func (st *stream) beginFrame(b []byte) []byte { return st.beginFrameAt(b, time.Now()) }

func (st *stream) beginFrameAt(b []byte, moment time.Time) []byte {
	b = strconv.AppendInt(append(b, `{"Time":`...), st.timeAt(moment).UnixMilli(), 10)
	if skipped := st.hub.TestNode.Skipped(); skipped > 0 {
		b = strconv.AppendInt(append(b, `,"Skipped":`...), skipped.Milliseconds(), 10)
	}
	return b
}

// hasDrifted reports whether the client needs a new stream for its writes.
func (st *stream) hasDrifted() bool {
	return st.hub.RealTime().Sub(st.timeAt(time.Now())).Abs() > maxStreamDrift
}

// respond queues the results of count operations. add appends them, each with a comma before it. respond does not block.
func (st *stream) respond(count int, add func(b []byte) []byte) { st.respondSoon(count, false, add) }

// respondSoon is respond. With patient, nobody waits for the results.
func (st *stream) respondSoon(count int, patient bool, add func(b []byte) []byte) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.results == nil {
		st.results = st.hub.Buffers.Get()
		st.results.Write(append(st.beginFrame(st.results.AvailableBuffer()), `,"Results":`...))
	}
	b := add(st.results.AvailableBuffer())
	if st.resultCount == 0 {
		b[0] = '['
	}
	st.results.Write(b)
	st.resultCount += count
	if !st.holdResults() {
		_ = st.socket.Close() // the writer fails, which frees the results and ends the stream
	}
	if patient && !st.writing && !st.ending && st.resultCount < maxUnawaited {
		st.holdBack()
	} else {
		st.startWriter()
	}
}

// startWriter writes the results that wait. The caller holds the mutex.
func (st *stream) startWriter() {
	if !st.writing && st.results != nil {
		st.writing = true
		go st.writeResults()
	}
}

// holdResults takes memory for the results that wait, because a client may never read them. It returns false if none is left.
func (st *stream) holdResults() bool {
	n, held := int64(st.results.Len()), &st.resultMemory
	if n <= max(quota.FreeResponseBytes, held.N) {
		return true
	}
	from := st.hub.Responses.Small
	if 2*n > quota.SmallResponseBytes {
		from = st.hub.Responses.Large
	}
	held.Release()
	*held = quota.Holding{Quota: from, User: st.caller.ID}
	return held.Grow(2 * n) // as the buffer does
}

// writeResults writes all results that have gathered during its last write, until there are none.
func (st *stream) writeResults() {
	for {
		st.mu.Lock()
		if st.writing = st.results != nil; !st.writing {
			st.mu.Unlock()
			return
		}
		results := st.takeResults()
		st.mu.Unlock()
		st.write(results.frame.Bytes())
		st.finishResults(results)
	}
}

// resultFrame is a complete frame with results.
type resultFrame struct {
	frame *bytes.Buffer
	count int
	held  quota.Holding
}

// takeResults returns the results that wait. The caller holds the mutex, writes the frame, and then calls finishResults.
func (st *stream) takeResults() resultFrame {
	if st.overdue != nil {
		st.overdue.Stop()
	}
	taken := resultFrame{st.results, st.resultCount, st.resultMemory}
	st.results, st.resultCount, st.resultMemory, st.overdue = nil, 0, quota.Holding{}, nil
	taken.frame.WriteString("]}")
	return taken
}

func (st *stream) finishResults(written resultFrame) {
	st.hub.Buffers.Put(written.frame)
	written.held.Release()
	st.mu.Lock()
	defer st.mu.Unlock()
	st.open -= written.count
	st.changed.Broadcast()
}

// abort closes the connection at once. Open operations can still take effect.
func (st *stream) abort() {
	_ = st.socket.Close() // an error means that it is closed already
	st.end(nil)
}

// end takes no more operations and ends the subscriptions. It closes the connection when all results are written. It does not block.
func (st *stream) end(reason *errcode.Error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.ending {
		return
	}
	st.ending = true
	st.cancel()
	st.startWriter()
	st.changed.Broadcast()
	go st.close(reason)
}

func (st *stream) close(reason *errcode.Error) {
	st.mu.Lock()
	for st.open > 0 && !st.panicked || len(st.subscriptions) > 0 {
		st.changed.Wait()
	}
	if st.lifetime != nil {
		st.lifetime.Stop()
	}
	st.mu.Unlock()
	if reason != nil {
		status, code, text := apierror.Explain(reason)
		st.hub.Logger.Debug("stream closed", "request_id", st.id, "error", reason)
		if reason != errMove {
			st.hub.Metrics.FailedOperation(&st.caller, status, reason)
		}
		_ = st.socket.SetDeadline(time.Now().Add(closeTime))
		_ = st.ws.Close(websocket.StatusCode(closeCodeBase+status), shorten(code+": "+text, maxCloseReason)) // the client may be gone
	}
	_ = st.ws.CloseNow() // frees its buffers
	st.hub.Metrics.Streams.Dec()
	st.hub.remove(st)
}

// closeTime is how long a client can take to confirm the end of its stream.
const closeTime = 2 * time.Second

// shorten cuts a text to a number of bytes without splitting a character.
func shorten(text string, bytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), bytes)], "")
}

// endIfRevoked ends the stream if an error says that its credential is no longer valid.
func (st *stream) endIfRevoked(err error) {
	if e, ok := errors.AsType[*errcode.Error](err); ok && apierror.Explanations[e.PublicCode()].Status == http.StatusUnauthorized {
		st.end(e)
	}
}
