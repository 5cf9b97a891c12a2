package client

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// silentNode calls onRequest for each request, and never responds.
func silentNode(t *testing.T, onRequest func()) string {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		onRequest()
		<-t.Context().Done()
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestCancelledCallLeavesASilentNode(t *testing.T) {
	calls := map[string]func(context.Context, *Client){
		"send": func(ctx context.Context, c *Client) { _, _ = c.Send(ctx, "q", Message{Body: "1"}) },
		"wait": func(ctx context.Context, c *Client) { _, _ = c.Wait(ctx, "q", ByID("1"), WaitOptions{}) },
	}
	for way, protocol := range map[string]Protocol{"http": OnlyHTTP, "connecting": Automatic, "stream": Automatic, "only stream": OnlyStream} {
		for name, call := range calls {
			t.Run(way+"/"+name, func(t *testing.T) {
				first, cancel := context.WithCancel(t.Context())
				second, arrive := context.WithTimeout(t.Context(), 10*time.Second)
				urls, hasStream := []string{silentNode(t, cancel), silentNode(t, arrive)}, strings.HasSuffix(way, "stream")
				if hasStream {
					urls[0] = newStreamNode(t, func(int64, *websocket.Conn, sendFrame) { cancel() }).url
				}
				c, err := New(Config{URLs: urls, APIKey: "key", Protocol: protocol, Timeout: time.Minute, Ordered: true})
				if err == nil && hasStream {
					_, err = c.streams.Connect(t.Context())
				}
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				call(first, c)
				if call(second, c); second.Err() != context.Canceled {
					t.Error("the next call has not reached the next node")
				}
			})
		}
	}
}

func TestCancelledWaitKeepsAStreamThatResponds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	node := newStreamNode(t, func(_ int64, ws *websocket.Conn, _ sendFrame) {
		if ctx.Err() != nil {
			say(ws, `{"Time":1000,"Results":[{"Number":2}]}`)
		}
		cancel()
	})
	c, err := New(Config{URLs: []string{node.url, node.url + "/other"}, APIKey: "key", Timeout: time.Minute, Ordered: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = c.Wait(ctx, "q", ByID("1"), WaitOptions{})
	for end := time.Now().Add(10 * time.Second); c.streams.IsSuspect(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("calls still avoid the stream")
		}
	}
	if _, err := c.streams.Connect(t.Context()); err != nil || node.streams.Load() != 1 {
		t.Errorf("%d streams, error %v", node.streams.Load(), err)
	}
}

func TestErrorOfAWaitStatesNoOutcome(t *testing.T) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	c, err := New(Config{URLs: []string{proxy.URL}, APIKey: "key", Protocol: OnlyHTTP})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = c.Wait(t.Context(), "q", ByID("1"), WaitOptions{}); err == nil || strings.Contains(err.Error(), "outcome") {
		t.Error(err)
	}
}
