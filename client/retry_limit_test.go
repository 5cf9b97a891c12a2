package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
)

// losingProxy reads one send and drops its connection. After that, it only shows an error page.
type losingProxy struct{ hasLost atomic.Bool }

func (p *losingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if p.hasLost.Swap(true) {
		http.Error(w, "<html>", http.StatusServiceUnavailable)
		return
	}
	if r.Header.Get("Upgrade") == "" {
		panic(http.ErrAbortHandler)
	}
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{streamProtocol}})
	if err != nil {
		return
	}
	defer ws.CloseNow()
	say(ws, `{"Time":1000}`)
	_, _, _ = ws.Read(context.Background())
}

func TestRetriesOfASendEndAfter90Seconds(t *testing.T) {
	for name, protocol := range map[string]Protocol{"HTTP": OnlyHTTP, "stream": OnlyStream} {
		synctest.Test(t, func(t *testing.T) {
			listener := &waitNode{accepted: make(chan net.Conn)}
			defer close(listener.accepted)
			go http.Serve(listener, &losingProxy{})
			transport := &http.Transport{DialContext: listener.dial}
			defer transport.CloseIdleConnections()
			c, err := New(Config{
				URLs: []string{"http://127.0.0.1:1"}, APIKey: "key",
				RetryTimeout: time.Hour, Protocol: protocol, Transport: transport,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			began := time.Now()
			_, err = c.Send(t.Context(), "q", Message{Body: "b"})
			took := time.Since(began)
			if err == nil || OutcomeOf(err) != Unknown || (took-90*time.Second).Abs() > 2*time.Second {
				t.Errorf("%s: %v after %s, want an unknown outcome after 90 s", name, err, took)
			}
		})
	}
}
