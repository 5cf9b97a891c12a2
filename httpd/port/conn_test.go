package port

import (
	"context"
	"errors"
	"io"
	"net/http"
	"syscall"
	"testing"
	"time"
)

func TestLostClientsCancelRequests(t *testing.T) {
	for name, request := range map[string]string{
		"without a body": get + "\r\n",
		"with a body":    post + "Content-Length: 3\r\n\r\nabc",
		"second request": get + "First: yes\r\n\r\n" + post + "Content-Length: 3\r\n\r\nabc",
	} {
		t.Run(name, func(t *testing.T) {
			entered, ended := make(chan bool), make(chan error)
			_, address := newServer(t, func(_ http.ResponseWriter, r *http.Request) {
				if _, err := io.Copy(io.Discard, r.Body); err != nil {
					t.Error(err)
				}
				if r.Header.Get("First") != "" {
					return
				}
				close(entered)
				<-r.Context().Done()
				ended <- r.Context().Err()
			}, nil)
			c := dial(t, address)
			if _, err := io.WriteString(c, request); err != nil {
				t.Fatal(err)
			}
			<-entered
			if err := c.Close(); err != nil {
				t.Fatal(err)
			}
			select {
			case err := <-ended:
				if !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			case <-time.After(testDeadline):
				t.Fatal("the request was not canceled")
			}
		})
	}
}

func TestSlowClientsAreDisconnected(t *testing.T) {
	for name, c := range map[string]struct {
		raw    string
		change func(*Config)
	}{
		"nothing at first":    {"", func(s *Config) { s.ReadHeader = time.Millisecond }},
		"a header":            {"GET / HTTP/1.1\r\n", func(s *Config) { s.ReadHeader = time.Millisecond }},
		"a body":              {post + "Content-Length: 3\r\n\r\na", func(s *Config) { s.Read = time.Millisecond }},
		"between requests":    {get + "\r\n", func(s *Config) { s.Idle = time.Millisecond }},
		"the second's header": {get + "\r\nGET /", func(s *Config) { s.ReadHeader = 50 * time.Millisecond }},
	} {
		t.Run(name, func(t *testing.T) {
			_, address := newServer(t, func(w http.ResponseWriter, r *http.Request) {
				if _, err := io.Copy(io.Discard, r.Body); err != nil {
					panic(http.ErrAbortHandler)
				}
			}, c.change)
			conn := dial(t, address)
			if _, err := io.WriteString(conn, c.raw); err != nil {
				t.Fatal(err)
			}
			// A reset means that the time was over before the server read the request.
			if _, err := io.Copy(io.Discard, conn); err != nil && !errors.Is(err, syscall.ECONNRESET) {
				t.Error(err)
			}
		})
	}
}
