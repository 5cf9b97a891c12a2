package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// closeCodeBase plus an HTTP status is the code with which a node closes a stream.
const closeCodeBase = 4000

// sendFrame is a frame with sends.
type sendFrame struct {
	Time        int64
	SendMessage []struct{ Number, Repeat int64 }
}

// streamNode is a fake node. Its streams begin with the time 1,000 times their number, which counts from 1.
type streamNode struct {
	url     string
	streams atomic.Int64
}

// newStreamNode starts a node that gives each frame to respond.
func newStreamNode(t *testing.T, respond func(stream int64, ws *websocket.Conn, f sendFrame)) *streamNode {
	n := &streamNode{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{streamProtocol}})
		if err != nil {
			return
		}
		defer ws.CloseNow()
		stream := n.streams.Add(1)
		for say(ws, `{"Time":%d}`, 1000*stream); ; {
			var f sendFrame
			if _, text, err := ws.Read(t.Context()); err != nil || json.Unmarshal(text, &f) != nil {
				return
			}
			respond(stream, ws, f)
		}
	}))
	t.Cleanup(server.Close)
	n.url = server.URL
	return n
}

func say(ws *websocket.Conn, format string, args ...any) {
	_ = ws.Write(context.Background(), websocket.MessageText, fmt.Appendf(nil, format, args...)) // the client may have left
}

// confirmSends responds with the time of each send as its message ID.
func confirmSends(stream int64, ws *websocket.Conn, f sendFrame) {
	for _, s := range f.SendMessage {
		say(ws, `{"Time":%d,"Results":[{"Number":%d,"MessageId":"%d/%d"}]}`, 1000*stream, s.Number, f.Time, s.Repeat)
	}
}

func streamClient(t *testing.T, config Config) *Client {
	if config.Protocol, config.Ordered = OnlyStream, true; config.Username == "" {
		config.APIKey = "key"
	}
	c, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestCallsWithShortDeadlinesLeaveASilentNode(t *testing.T) {
	silent, healthy := newStreamNode(t, func(int64, *websocket.Conn, sendFrame) {}), newStreamNode(t, confirmSends)
	c := streamClient(t, Config{URLs: []string{silent.url, healthy.url}, Timeout: time.Second})
	for end := time.Now().Add(30 * time.Second); healthy.streams.Load() == 0; {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		_, err := c.Send(ctx, "orders", Message{Body: "x"})
		if cancel(); time.Now().After(end) {
			t.Fatalf("the client still uses the silent node: %v", err)
		}
	}
}

func TestFirstAttemptWithAnOldTimeIsSentAgain(t *testing.T) {
	n := newStreamNode(t, func(stream int64, ws *websocket.Conn, f sendFrame) {
		if f.Time == 1000 {
			say(ws, `{"Time":9000,"Results":[{"Number":%d,"Error":{"status":409,"code":"session_expired","outcome":"not_applied"}}]}`, f.SendMessage[0].Number)
			return
		}
		confirmSends(stream, ws, f)
	})
	if sent, err := streamClient(t, Config{URLs: []string{n.url}}).Send(t.Context(), "orders", Message{Body: "x"}); err != nil || sent.MessageID != "9000/0" {
		t.Errorf("%+v, %v", sent, err)
	}
}

func TestSendThatIsOvertakenOftenIsSentAgain(t *testing.T) {
	n := newStreamNode(t, func(stream int64, ws *websocket.Conn, f sendFrame) {
		if len(f.SendMessage) > 0 && f.SendMessage[0].Number <= freeMoves+2 {
			say(ws, `{"Time":1000,"Results":[{"Number":%d,"Error":{"status":409,"code":"out_of_order","outcome":"not_applied"}}]}`, f.SendMessage[0].Number)
			return
		}
		confirmSends(stream, ws, f)
	})
	c := streamClient(t, Config{URLs: []string{n.url}})
	if _, err := c.Send(t.Context(), "orders", Message{Body: "x", Group: "g"}); err != nil {
		t.Error(err)
	}
}

// lateContext has ended when late is set. Its Done never closes, so a call always gets the result that arrives at the same moment.
type lateContext struct {
	context.Context
	late *atomic.Bool
}

func (c lateContext) Err() error {
	if c.late.Load() {
		return context.DeadlineExceeded
	}
	return nil
}

func TestCallThatEndsBeforeItsNextAttemptReportsItsContext(t *testing.T) {
	for _, code := range []string{codeOutOfOrder, codeSessionExpired} {
		ctx := lateContext{t.Context(), new(atomic.Bool)}
		n := newStreamNode(t, func(_ int64, ws *websocket.Conn, f sendFrame) {
			for _, send := range f.SendMessage {
				ctx.late.Store(true)
				say(ws, `{"Time":1000,"Results":[{"Number":%d,"Error":{"status":409,"code":%q,"outcome":"not_applied"}}]}`, send.Number, code)
			}
		})
		_, err := streamClient(t, Config{URLs: []string{n.url}}).Send(ctx, "orders", Message{Body: "x", Group: "g"})
		if e, ok := errors.AsType[*Error](err); !ok || !errors.Is(err, context.DeadlineExceeded) || e.Outcome != NotApplied {
			t.Errorf("after %s: %v", code, err)
		}
	}
}

// A later send can have been stored before the stream broke. So a call can be overtaken once for each stream.
func TestSendThatIsOvertakenAfterAnOutageIsSentAgain(t *testing.T) {
	n := newStreamNode(t, func(stream int64, ws *websocket.Conn, f sendFrame) {
		switch {
		case stream <= freeMoves:
			_ = ws.Close(closeCodeBase+http.StatusServiceUnavailable, "move: connect again")
		case stream == freeMoves+1:
			_ = ws.CloseNow()
		case len(f.SendMessage) > 0 && f.SendMessage[0].Repeat != 0:
			say(ws, `{"Time":1000,"Results":[{"Number":%d,"Error":{"status":409,"code":"out_of_order","outcome":"not_applied"}}]}`, f.SendMessage[0].Number)
		default:
			confirmSends(stream, ws, f)
		}
	})
	twoNodes := []string{n.url, n.url + "/"} // the second one gets the last attempt
	sent, err := streamClient(t, Config{URLs: twoNodes}).Send(t.Context(), "orders", Message{Body: "x", Group: "g"})
	if err != nil || !strings.HasSuffix(sent.MessageID, "/0") { // stored as a new write, without Repeat
		t.Errorf("%+v, %v", sent, err)
	}
}

func TestOverloadedNodeGetsNoStreamWithoutAPause(t *testing.T) {
	n := newStreamNode(t, func(_ int64, ws *websocket.Conn, _ sendFrame) {
		_ = ws.Close(closeCodeBase+http.StatusServiceUnavailable, CodeOverloaded+": no memory")
	})
	_, err := streamClient(t, Config{URLs: []string{n.url}}).Send(t.Context(), "orders", Message{Body: "x"})
	if !isOverloaded(err) || OutcomeOf(err) != NotApplied || n.streams.Load() != 1 {
		t.Errorf("%v after %d streams", err, n.streams.Load())
	}
}

func TestFailedLoginLeavesNoDoubtAboutAWrite(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer server.Close()
	_, err := streamClient(t, Config{URLs: []string{server.URL}, Username: "a", Password: "b"}).Send(t.Context(), "orders", Message{Body: "x"})
	if err == nil || OutcomeOf(err) != NotApplied {
		t.Errorf("%v with the outcome %s", err, OutcomeOf(err))
	}
}

// Close retires each new connection before the call can use it, as does a node that ends its streams at once.
func TestCallEndsIfNoStreamLasts(t *testing.T) {
	var c *Client
	n := newStreamNode(t, confirmSends)
	c = streamClient(t, Config{URLs: []string{n.url}, Transport: beforeRequest(func() { c.streams.CloseIdle() })})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if _, err := c.Send(ctx, "orders", Message{Body: "x"}); err == nil || OutcomeOf(err) != NotApplied || n.streams.Load() > freeMoves+1 {
		t.Errorf("%v after %d streams", err, n.streams.Load())
	}
}

type beforeRequest func()

func (f beforeRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	f()
	return http.DefaultTransport.RoundTrip(r)
}
