package transport

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

func TestAFrameCanBeLargerThanThePooledBuffers(t *testing.T) {
	d := newDirectory()
	memberPort(t, d, "b", Options{Handler: handlerFunc(echo)})
	a := memberPort(t, d, "a", Options{})
	long := strings.Repeat("z", 3*maxPooledFrame) // unlike "x", it parses as few protobuf fields
	for _, text := range []string{"short", long} {
		if resp, err := a.Call(contextFor(t), idOf("b"), propose(text)); err != nil || echoed(resp) != text {
			t.Errorf("a call of %d bytes fails: %v", len(text), err)
		}
	}
}

// recordedConn reads given bytes.
type recordedConn struct {
	net.Conn
	bytes *bytes.Reader
}

func (c recordedConn) Read(b []byte) (int, error) { return c.bytes.Read(b) }

func FuzzFrames(f *testing.F) {
	const limit = 64
	f.Add([]byte("\x00\x00\x00\x04\x0a\x02\x08\x01\x00\x00\x00\x00"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Add(append([]byte{0, 0, 0, limit + 1}, make([]byte, limit+1)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := NewFrameConn(recordedConn{bytes: bytes.NewReader(data)}, limit)
		for rest := data; ; {
			frame, err := c.Receive()
			if err != nil {
				break
			}
			if rest = rest[lengthBytes:]; len(frame) > limit || !bytes.HasPrefix(rest, frame) {
				t.Fatalf("the frame %x of %x", frame, data)
			}
			rest = rest[len(frame):]
		}
		for c = NewFrameConn(recordedConn{bytes: bytes.NewReader(data)}, limit); c.receive(new(clusterpb.RequestFrame)) == nil; {
		}
	})
}
