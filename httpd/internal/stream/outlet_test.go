package stream

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// recordingSocket keeps each write.
type recordingSocket struct {
	net.Conn
	writes []string
	err    error
}

func (s *recordingSocket) Write(b []byte) (int, error) {
	s.writes = append(s.writes, string(b))
	return len(b), s.err
}

func TestOutletGathersSmallWritesInOrder(t *testing.T) {
	socket := &recordingSocket{}
	o := &outlet{socket: socket}
	write := func(gather bool, text string) error {
		o.gather(gather)
		_, err := o.Write([]byte(text))
		return err
	}
	nearlyFull := strings.Repeat("x", maxGathered-1)
	err := errors.Join(write(true, "a"), write(true, "b"), write(true, nearlyFull), write(true, "c"), write(false, "pong"))
	if want := []string{"ab", nearlyFull + "c", "pong"}; err != nil || !slices.Equal(socket.writes, want) {
		t.Fatalf("%d writes, error %v", len(socket.writes), err)
	}
	socket.err = net.ErrClosed
	if write(true, "lost") != nil || write(false, "next") == nil || write(true, "later") == nil || len(socket.writes) != 4 {
		t.Errorf("the outlet goes on after a failed write: %q", socket.writes[3:])
	}
}

// stallingSocket takes a number of bytes, and then times out.
type stallingSocket struct {
	net.Conn
	room int
	got  []byte
}

func (s *stallingSocket) Write(b []byte) (int, error) {
	n := min(len(b), s.room-len(s.got))
	if s.got = append(s.got, b[:n]...); n < len(b) {
		return n, os.ErrDeadlineExceeded
	}
	return n, nil
}

type hijackable struct {
	http.ResponseWriter
	socket net.Conn
}

func (h hijackable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.socket, bufio.NewReadWriter(bufio.NewReader(h.socket), nil), nil
}

func TestOutletKnowsWhichFramesHaveLeft(t *testing.T) {
	for _, size := range []int{1000, maxGathered / 2, 3 * maxGathered} {
		pipe, _ := net.Pipe()
		socket := &stallingSocket{Conn: pipe, room: 10*size + size/2}
		taken := &takeover{ResponseWriter: hijackable{httptest.NewRecorder(), socket}, out: &outlet{}}
		request := httptest.NewRequest("GET", "/", nil)
		request.Header = http.Header{"Connection": {"upgrade"}, "Upgrade": {"websocket"},
			"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {strings.Repeat("A", 22) + "=="}}
		ws, err := websocket.Accept(taken, request, nil)
		if err != nil {
			t.Fatal(err)
		}
		frame := func(i int) []byte { return fmt.Appendf(nil, "%*d}", size, i) }
		var left [40]bool
		var senders sync.WaitGroup
		for i := range left {
			senders.Go(func() { left[i], _ = taken.out.send(ws, frame(i), true, time.Second) })
		}
		senders.Wait()
		if err := ws.CloseNow(); err != nil {
			t.Fatal(err)
		}
		for i, got := range left {
			if want := bytes.Contains(socket.got, frame(i)[size-4:]); got != want {
				t.Errorf("frame %d of %d bytes has left: %t, want %t", i, size, got, want)
			}
		}
	}
}
