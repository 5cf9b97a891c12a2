package port

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
)

// exchange sends bytes and reads one response.
func exchange(t *testing.T, c net.Conn, r *bufio.Reader, raw string) (*http.Response, string) {
	t.Helper()
	if _, err := io.WriteString(c, raw); err != nil {
		t.Fatal(err)
	}
	return readResponse(t, r)
}

func readResponse(t *testing.T, r *bufio.Reader) (*http.Response, string) {
	t.Helper()
	a, err := http.ReadResponse(r, nil)
	if err != nil {
		t.Fatalf("no response: %v", err)
	}
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatalf("incomplete response: %v after %q", err, body)
	}
	return a, string(body)
}

// expectEnd checks that the server closes a connection without sending more.
func expectEnd(t *testing.T, r io.Reader) {
	t.Helper()
	if rest, err := io.ReadAll(r); err != nil || len(rest) > 0 {
		t.Errorf("the connection ended with %q, %v", rest, err)
	}
}

func TestShutdown(t *testing.T) {
	entered, leave := make(chan bool), make(chan bool)
	s, address := newServer(t, func(http.ResponseWriter, *http.Request) {
		entered <- true
		<-leave
	}, nil)
	idle, silent, busy := dial(t, address), dial(t, address), dial(t, address)
	go func() { _, _ = io.WriteString(idle, get+"\r\n") }()
	<-entered
	leave <- true
	r := bufio.NewReader(idle)
	readResponse(t, r)
	go func() { _, _ = io.WriteString(busy, get+"\r\n") }()
	<-entered

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := s.Shutdown(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("shutdown during a request: %v", err)
	}
	expectEnd(t, r)
	expectEnd(t, silent)
	if c, err := net.Dial("tcp", address); err == nil {
		t.Error("a connection was accepted")
		_ = c.Close()
	}
	ended := make(chan error)
	go func() { ended <- s.Shutdown(context.Background()) }()
	leave <- true
	if err := <-ended; err != nil {
		t.Errorf("shutdown: %v", err)
	}
	last := bufio.NewReader(busy)
	if a, _ := readResponse(t, last); a.StatusCode != 200 || !a.Close {
		t.Errorf("the last request: %s, close %t", a.Status, a.Close)
	}
	expectEnd(t, last)
}

func TestCloseCancelsRequests(t *testing.T) {
	entered, canceled := make(chan bool), make(chan bool)
	s, address := newServer(t, func(_ http.ResponseWriter, r *http.Request) {
		close(entered)
		<-r.Context().Done()
		close(canceled)
	}, nil)
	c := dial(t, address)
	if _, err := io.WriteString(c, get+"\r\n"); err != nil {
		t.Fatal(err)
	}
	<-entered
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	<-canceled
}
