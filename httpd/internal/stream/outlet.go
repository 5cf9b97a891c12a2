package stream

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// maxGathered is the size limit for frames that wait for a common write.
const maxGathered = 16 << 10

// outlet is the writing side of a stream's socket. One log entry often has jobs for many subscriptions, and a system call costs more
// than a small frame. So frames that are due together share one.
type outlet struct {
	socket net.Conn
	turn   sync.Mutex // held for a frame or a flush, so that one writer does not extend the deadline of another

	mu        sync.Mutex // package websocket writes pongs at any time
	gathering bool
	gathered  *[]byte // nil: none
	err       error   // of the first failed write
	taken     int64   // bytes that Write has got
	written   int64   // the first of these, which the socket has got
}

var gatherBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, maxGathered)) }}

// Write implements io.Writer for package websocket.
func (o *outlet) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.taken += int64(len(b))
	if o.gathered != nil && (!o.gathering || len(*o.gathered)+len(b) > maxGathered) {
		o.flush()
	}
	switch {
	case o.err != nil:
	case !o.gathering || len(b) > maxGathered:
		o.pass(b)
	default:
		if o.gathered == nil {
			o.gathered = gatherBuffers.Get().(*[]byte)
		}
		*o.gathered = append(*o.gathered, b...)
	}
	if o.err != nil {
		return 0, o.err
	}
	return len(b), nil
}

// pass writes to the socket. The caller holds mu.
func (o *outlet) pass(b []byte) {
	n, err := o.socket.Write(b)
	o.written, o.err = o.written+int64(n), err
}

// flush writes what has gathered. The caller holds mu.
func (o *outlet) flush() {
	if o.gathered == nil {
		return
	}
	if o.err == nil {
		o.pass(*o.gathered)
	}
	*o.gathered = (*o.gathered)[:0]
	gatherBuffers.Put(o.gathered)
	o.gathered = nil
}

// gather turns gathering on or off, and returns the position of the next byte.
func (o *outlet) gather(on bool) int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gathering = on
	return o.taken
}

// send writes a frame, and returns when it has reached the socket. With share, other goroutines can add their frames first.
// The error can be that of a later frame, so only mayArrive says what has become of this one. The frames of before precede it.
func (o *outlet) send(ws *websocket.Conn, frame []byte, share bool, limit time.Duration, before ...[]byte) (mayArrive bool, err error) {
	o.turn.Lock()
	defer o.turn.Unlock()
	defer o.socket.SetWriteDeadline(time.Time{})         // for pongs
	_ = o.socket.SetWriteDeadline(time.Now().Add(limit)) // after an error, the write fails, too
	for _, earlier := range before {
		o.gather(true)
		err = errors.Join(err, ws.Write(context.Background(), websocket.MessageText, earlier))
	}
	kind, frame := rawframe.Message(frame)
	start := o.gather(len(frame) < maxGathered)
	err = errors.Join(err, ws.Write(context.Background(), kind, frame))
	o.gather(false)
	if share && err == nil {
		o.turn.Unlock()
		runtime.Gosched()
		o.turn.Lock()
		_ = o.socket.SetWriteDeadline(time.Now().Add(limit))
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.flush()
	return o.written > start+int64(len(frame)), errors.Join(err, o.err)
}

// write writes a frame. If that fails or takes too long, it closes the connection. It returns false only if the client
// cannot get the whole frame. The small frames of before precede it in the same system call.
func (st *stream) write(frame []byte, before ...[]byte) bool {
	d := st.hub.WriteTime
	d += time.Duration(int64(d/10) * int64(len(frame)) >> 20)
	st.mu.Lock()
	share := len(st.subscriptions) > 1
	st.mu.Unlock()
	mayArrive, err := st.out.send(st.ws, frame, share, d, before...)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		st.hub.Metrics.SlowClients.Inc()
	}
	if err != nil {
		st.abort()
	}
	return mayArrive
}
