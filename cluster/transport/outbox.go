package transport

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/cluster/internal/turns"
)

const (
	// maxFrame is the size of a frame in bytes. A larger message gets its own frame.
	maxFrame = 512 << 10
	// maxMessage limits a message in bytes.
	maxMessage = 16 << 20
	// maxQueued limits the queue of one member in bytes. Sends and other requests each have this limit.
	maxQueued = 64 << 20
	// framePatience is how long a patient request waits for the frame of another one.
	framePatience = 10 * time.Millisecond

	// Field numbers in peer.proto.
	frameField     = protowire.Number(1) // of RequestFrame and ResponseFrame
	idField        = protowire.Number(1) // of Request and Response
	timeoutMsField = protowire.Number(2) // of Request
)

// item is an encoded message with its tag and length.
type item struct {
	turns.Turn // only of requests
	id         uint64
	bytes      []byte
	oneWay     bool // has no response
	patient    bool // starts no frame until its patience is over
}

// message is a Request or a Response. The generated code of protoc-gen-go-vtproto needs no
// reflection. It checks for valid UTF-8 only in the messages of the two files admin.proto.
type message interface {
	SizeVT() int
	MarshalToSizedBufferVT([]byte) (int, error)
}

// encodeItem encodes m as part of a frame. It appends the ID and the timeout to the encoded bytes
// instead of changing m, which the caller may use again. In protobuf, the last value of a field
// wins.
func encodeItem(m message, id uint64, timeoutMs int64) (item, error) {
	size := m.SizeVT()
	inner := size + 1 + protowire.SizeVarint(id)
	if timeoutMs > 0 {
		inner += 1 + protowire.SizeVarint(uint64(timeoutMs))
	}
	if inner > maxMessage-16 {
		return item{}, fmt.Errorf("message of %d bytes is longer than %d", inner, maxMessage-16)
	}
	b := make([]byte, 0, 1+protowire.SizeVarint(uint64(inner))+inner)
	b = protowire.AppendTag(b, frameField, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(inner))
	b = b[:len(b)+size]
	if _, err := m.MarshalToSizedBufferVT(b[len(b)-size:]); err != nil {
		return item{}, fmt.Errorf("encode message: %w", err)
	}
	b = protowire.AppendTag(b, idField, protowire.VarintType)
	b = protowire.AppendVarint(b, id)
	if timeoutMs > 0 {
		b = protowire.AppendTag(b, timeoutMsField, protowire.VarintType)
		b = protowire.AppendVarint(b, uint64(timeoutMs))
	}
	return item{id: id, bytes: b}, nil
}

// outbox is the queue of one stream. The mutex of its owner protects it.
type outbox struct {
	items []item
	order turns.Order
	bytes int
	wake  chan struct{} // holds a token while the queue may not be empty

	overdue *time.Timer // nil: no patient item waits
}

func newOutbox() outbox { return outbox{wake: make(chan struct{}, 1)} }

func (o *outbox) push(it item) {
	o.items = turns.Insert(o.items, it)
	o.bytes += len(it.bytes)
	if wake := o.wake; !it.patient {
		signal(wake)
	} else if o.overdue == nil {
		o.overdue = time.AfterFunc(framePatience, func() { signal(wake) })
	}
}

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default: // the writer has not taken the last token yet
	}
}

// take appends the items of the next frame to batch.
func (o *outbox) take(batch []item) []item {
	if o.overdue != nil { // the writer goes on until the queue is empty
		o.overdue.Stop()
		o.overdue = nil
	}
	n, size := 0, 0
	for n < len(o.items) && (n == 0 || size+len(o.items[n].bytes) <= maxFrame) {
		size += len(o.items[n].bytes)
		n++
	}
	turns.Serve(&o.order, o.items, n)
	batch = append(batch, o.items[:n]...)
	o.bytes -= size
	if n == len(o.items) {
		clear(o.items)
		o.items = o.items[:0]
		return batch
	}
	clear(o.items[:n])
	o.items = o.items[n:]
	return batch
}
