// Package rawframe has the layout of the stream's binary frames, for nodes and the Go client.
//
// A body that is JSON itself has a quote every few bytes, and escaping these quotes would be half of
// the work for a large job. So a binary frame carries bodies as they are, after its JSON:
//
//	length of the JSON (4 bytes, big-endian) | JSON | bodies
//
// In the JSON, a message has the field BodyRange instead of Body. It holds the start and end offsets of
// the body, counted from the first byte after the JSON.
package rawframe

import (
	"encoding/binary"
	"strconv"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/quickjson"
)

const (
	// Feature is the word in the header FastQueue-Features with which a client asks for binary frames.
	Feature = "raw-bodies"
	// MinBodyBytes is the size from which a body is worth a range.
	MinBodyBytes = 256

	lengthBytes = 4
)

// Range is the JSON of BodyRange. The zero value means none.
type Range [2]uint32

// ReadRange reads the field BodyRange if it comes next.
func ReadRange(r *quickjson.Reader) Range {
	if !r.Skip(`,"BodyRange":[`) {
		return Range{}
	}
	start := r.Uint()
	r.Expect(",")
	end := r.Uint()
	r.Expect("]")
	if max(start, end) >= 1<<32 {
		r.GiveUp()
	}
	return Range{uint32(start), uint32(end)}
}

// Bodies is the part of a frame after its JSON.
type Bodies struct {
	all  []byte
	used uint32
}

// Split returns the parts of a frame. It returns false if a binary frame is shorter than it says.
func Split(kind websocket.MessageType, frame []byte) (json []byte, bodies Bodies, ok bool) {
	if kind == websocket.MessageText {
		return frame, Bodies{}, true
	}
	if len(frame) < lengthBytes || uint64(binary.BigEndian.Uint32(frame)) > uint64(len(frame)-lengthBytes) {
		return nil, Bodies{}, false
	}
	end := lengthBytes + int(binary.BigEndian.Uint32(frame))
	return frame[lengthBytes:end], Bodies{all: frame[end:]}, true
}

// Len returns the bytes of all bodies together.
func (b *Bodies) Len() int { return len(b.all) }

// Take returns a body. It returns false unless the range is in the frame, and after all earlier ones.
// With overlapping ranges, a small frame could stand for gigabytes.
func (b *Bodies) Take(r Range) ([]byte, bool) {
	if r[0] < b.used || r[1] <= r[0] || uint64(r[1]) > uint64(len(b.all)) {
		return nil, false
	}
	b.used = r[1]
	return b.all[r[0]:r[1]], true
}

// Writer collects the bodies of a frame while its JSON is written. With a nil Writer, the frame is plain JSON.
type Writer[T string | []byte] struct {
	bodies []T
	bytes  int
}

// Begin appends the place for the length, before the JSON. b must be empty.
func (w *Writer[T]) Begin(b []byte) []byte {
	if w == nil {
		return b
	}
	return append(b, make([]byte, lengthBytes)...)
}

// AppendRange appends the field BodyRange, and keeps the body for End.
func (w *Writer[T]) AppendRange(b []byte, body T) []byte {
	b = strconv.AppendInt(append(b, `"BodyRange":[`...), int64(w.bytes), 10)
	w.bodies, w.bytes = append(w.bodies, body), w.bytes+len(body)
	return append(strconv.AppendInt(append(b, ','), int64(w.bytes), 10), ']')
}

// End completes a frame that has begun with Begin, and empties the writer. Without bodies, Message returns it as text.
func (w *Writer[T]) End(b []byte) []byte {
	if w == nil {
		return b
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-lengthBytes))
	for _, body := range w.bodies {
		b = append(b, body...)
	}
	clear(w.bodies)
	w.bodies, w.bytes = w.bodies[:0], 0
	return b
}

// Message returns the WebSocket message for a result of End.
func Message(frame []byte) (websocket.MessageType, []byte) {
	switch {
	case frame[0] == '{': // as a length, that would be 2 GB
		return websocket.MessageText, frame
	case int(binary.BigEndian.Uint32(frame)) == len(frame)-lengthBytes:
		return websocket.MessageText, frame[lengthBytes:]
	}
	return websocket.MessageBinary, frame
}
