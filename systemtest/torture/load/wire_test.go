package load

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestFramesAreFoundWhereverTheBytesAreDivided(t *testing.T) {
	want := []string{"ab", "{}", strings.Repeat("m", 300), strings.Repeat("l", 1<<16)}
	all := []byte("\x81\x02ab" + "\x81\x82\x01\x02\x03\x04\x7a\x7f" + "\x89\x00" + "\x81\x7e\x01\x2c" + want[2] +
		"\x81\x7f\x00\x00\x00\x00\x00\x01\x00\x00" + want[3] + "\x88\x02\x03\xe8")
	for _, size := range []int{1, 3, 1000, len(all)} {
		var f frames
		var got []string
		for chunk := range slices.Chunk(all, size) {
			if f.closed {
				t.Fatal("closed before the last frame")
			}
			f.add(chunk, func(text []byte) { got = append(got, string(text)) })
		}
		if !slices.Equal(got, want) || !f.closed {
			t.Errorf("in chunks of %d bytes: %d texts, closed: %t", size, len(got), f.closed)
		}
	}
}

// A break that is counted late would be blamed on the next fault.
func TestBrokenStreamIsCountedBeforeItsClientReads(t *testing.T) {
	const sent = "\x81\x02{}\x81\x02{}"
	r := newRecorder(nil)
	socket, node := net.Pipe()
	w := r.newWire("n1", socket)
	go func() {
		defer node.Close()
		_, _ = io.WriteString(node, sent) // the comparison below notices a failure
	}()
	err := nodes.Until(t.Context(), nodes.Timeout, "the break is counted", func() error {
		if failed := r.failedExcept("n2"); failed["broken streams"] != 1 {
			return fmt.Errorf("failed requests: %v", failed)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	if got, err := io.ReadAll(w); string(got) != sent || err != nil {
		t.Errorf("the client has read %q, %v", got, err)
	}
}
