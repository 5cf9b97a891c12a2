package transport

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// lengthBytes is the size of the big-endian length before each frame.
const lengthBytes = 4

// maxPooledFrame is the size of the largest buffer that is used again.
const maxPooledFrame = 2 << 20

var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

func borrowBuffer(size int) *[]byte {
	b := frameBuffers.Get().(*[]byte)
	*b = slices.Grow((*b)[:0], size)[:size]
	return b
}

func returnBuffer(b *[]byte) {
	if cap(*b) <= maxPooledFrame {
		frameBuffers.Put(b)
	}
}

// FrameConn carries protobuf messages with only their length before them. One goroutine can send while another one receives.
type FrameConn struct {
	net.Conn
	reader *bufio.Reader
	limit  int // bytes of a frame
}

// NewFrameConn returns a connection that rejects frames of more than limit bytes.
func NewFrameConn(c net.Conn, limit int) *FrameConn {
	return &FrameConn{Conn: c, reader: bufio.NewReader(c), limit: limit}
}

// Send writes a message as one frame.
func (c *FrameConn) Send(m message) error {
	size := m.SizeVT()
	if size > c.limit {
		return fmt.Errorf("frame of %d bytes is longer than %d", size, c.limit)
	}
	b := borrowBuffer(lengthBytes + size)
	defer returnBuffer(b)
	binary.BigEndian.PutUint32(*b, uint32(size))
	if _, err := m.MarshalToSizedBufferVT((*b)[lengthBytes:]); err != nil {
		return fmt.Errorf("encode frame: %w", err)
	}
	_, err := c.Write(*b)
	return err
}

// Receive returns the next frame in memory that the caller can keep.
func (c *FrameConn) Receive() ([]byte, error) {
	size, err := c.readLength()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err = io.ReadFull(c.reader, b)
	return b, err
}

// HasFrame reports whether a further frame of at most limit bytes has begun to arrive in the buffers
// of this process. It does not wait, and clears the read deadline.
func (c *FrameConn) HasFrame(limit int) bool {
	if c.SetReadDeadline(time.Unix(1, 0)) != nil {
		return false
	}
	head, err := c.reader.Peek(lengthBytes)
	_ = c.SetReadDeadline(time.Time{}) // otherwise the next read fails
	return err == nil && uint64(binary.BigEndian.Uint32(head)) <= uint64(limit)
}

func (c *FrameConn) readLength() (int, error) {
	head, err := c.reader.Peek(lengthBytes)
	if err != nil {
		return 0, err
	}
	size := binary.BigEndian.Uint32(head)
	if uint64(size) > uint64(c.limit) {
		return 0, fmt.Errorf("frame of %d bytes is longer than %d", size, c.limit)
	}
	_, err = c.reader.Discard(lengthBytes)
	return int(size), err
}

// decodable is a RequestFrame or ResponseFrame. It copies what it keeps.
type decodable interface{ UnmarshalVT([]byte) error }

// receive reads the next frame into m.
func (c *FrameConn) receive(m decodable) error {
	size, err := c.readLength()
	if err != nil {
		return err
	}
	b := borrowBuffer(size)
	defer returnBuffer(b)
	if _, err := io.ReadFull(c.reader, *b); err != nil {
		return err
	}
	return m.UnmarshalVT(*b)
}

// frame is a RequestFrame or ResponseFrame whose items are encoded already.
type frame []item

// SizeVT implements message.
func (f frame) SizeVT() (size int) {
	for _, it := range f {
		size += len(it.bytes)
	}
	return size
}

// MarshalToSizedBufferVT implements message. b has the size of the frame.
func (f frame) MarshalToSizedBufferVT(b []byte) (n int, err error) {
	for _, it := range f {
		n += copy(b[n:], it.bytes)
	}
	return n, nil
}
