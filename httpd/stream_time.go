package httpd

import (
	"strconv"
	"time"
)

// Workers get the age of a lease from the differences between the times of frames. The time of a node can jump or stand still, so a
// stream reads it once and continues on the monotonic clock.

// maxStreamDrift is how far the time of a stream may be from that of its node. Writes with a much older or newer time are rejected.
const maxStreamDrift = 2 * time.Minute

func (st *stream) timeAt(moment time.Time) time.Time { return st.firstTime.Add(moment.Sub(st.opened)) }

// beginFrame appends the start of a frame, which every frame of the node has.
func (st *stream) beginFrame(b []byte) []byte { return st.beginFrameAt(b, time.Now()) }

func (st *stream) beginFrameAt(b []byte, moment time.Time) []byte {
	return strconv.AppendInt(append(b, `{"Time":`...), st.timeAt(moment).UnixMilli(), 10)
}

// hasDrifted reports whether the client needs a new stream for its writes.
func (st *stream) hasDrifted() bool {
	return st.server.node.Now().Sub(st.timeAt(time.Now())).Abs() > maxStreamDrift
}
