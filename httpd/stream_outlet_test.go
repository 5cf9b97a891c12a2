package httpd

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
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
