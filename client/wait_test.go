package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
)

// waitNode is a fake node with the job "7". Its connections are pipes, so that virtual time passes during a wait.
type waitNode struct {
	done     chan struct{} // closed when the job is done
	accepted chan net.Conn
	down     atomic.Bool // it takes no connections
	draining atomic.Bool // it holds no wait
	dials    atomic.Int64

	mu    sync.Mutex
	conns []*lossyConn
	looks []peekRequest
}

// lossyConn can drop what the node writes.
type lossyConn struct {
	net.Conn
	halfOpen atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.halfOpen.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (n *waitNode) dial(context.Context, string, string) (net.Conn, error) {
	if n.down.Load() {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	near, far := net.Pipe()
	c := &lossyConn{Conn: far}
	n.mu.Lock()
	n.conns = append(n.conns, c)
	n.mu.Unlock()
	n.dials.Add(1)
	n.accepted <- c
	return near, nil
}

func (n *waitNode) Accept() (net.Conn, error) {
	if c, ok := <-n.accepted; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (n *waitNode) Close() error   { return nil }
func (n *waitNode) Addr() net.Addr { return &net.TCPAddr{} }

func (n *waitNode) eachConn(change func(*lossyConn)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		change(c)
	}
}

func (n *waitNode) cut() { n.eachConn(func(c *lossyConn) { c.Close() }) }

func (n *waitNode) asked() []peekRequest {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.looks
}

// hold returns the messages of a response.
func (n *waitNode) hold(in peekRequest) string {
	n.mu.Lock()
	n.looks = append(n.looks, in)
	n.mu.Unlock()
	if n.draining.Load() {
		in.Wait = 0
	}
	select {
	case <-n.done:
		return `[{"MessageId":"7","State":"done","Finished":"2026-01-01T00:00:00Z","Result":"42"}]`
	case <-time.After(time.Duration(in.Wait) * time.Second):
		return `[{"MessageId":"7","State":"leased","Progress":"half"}]`
	}
}

func (n *waitNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		var in peekRequest
		if json.UnmarshalRead(r.Body, &in) == nil {
			fmt.Fprintf(w, `{"Messages":%s}`, n.hold(in))
		}
		return
	}
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{streamProtocol}})
	if err != nil {
		return
	}
	defer ws.CloseNow()
	for say(ws, `{"Time":1}`); ; {
		var f struct {
			PeekMessage []struct {
				Number int
				peekRequest
			}
		}
		if _, text, err := ws.Read(context.Background()); err != nil || json.Unmarshal(text, &f) != nil {
			return
		}
		for _, p := range f.PeekMessage {
			go func() { say(ws, `{"Time":1,"Results":[{"Number":%d,"Messages":%s}]}`, p.Number, n.hold(p.peekRequest)) }()
		}
	}
}

// testWaits runs a test in virtual time, on the stream and over HTTP.
func testWaits(t *testing.T, config Config, test func(*testing.T, *waitNode, *Client)) {
	for name, protocol := range map[string]Protocol{"stream": OnlyStream, "HTTP": OnlyHTTP} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &waitNode{done: make(chan struct{}), accepted: make(chan net.Conn)}
				go http.Serve(n, n)
				config.URLs, config.APIKey, config.Protocol = []string{"http://127.0.0.1:1"}, "key", protocol
				config.Transport = &http.Transport{DialContext: n.dial}
				c, err := New(config)
				if err != nil {
					t.Fatal(err)
				}
				defer func() {
					n.down.Store(true)
					n.cut()
					time.Sleep(time.Minute) // for the waits that the node holds
					close(n.accepted)
				}()
				test(t, n, c)
			})
		})
	}
}

// finishAfter lets the job end after a time. It then waits for the job, and checks its result.
func (n *waitNode) finishAfter(t *testing.T, c *Client, d time.Duration, o WaitOptions) (late time.Duration) {
	t.Helper()
	end := time.Now().Add(d)
	time.AfterFunc(d, func() { close(n.done) })
	if job, err := c.Wait(t.Context(), "q", ByKey("k"), o); err != nil || job.Err() != nil || job.Result != "42" {
		t.Fatalf("got %+v, %v", job, err)
	}
	return time.Since(end)
}

func TestWaitLongerThanTheTimeoutKeepsItsConnection(t *testing.T) {
	testWaits(t, Config{Timeout: time.Second}, func(t *testing.T, n *waitNode, c *Client) {
		if late := n.finishAfter(t, c, 5*time.Minute, WaitOptions{}); late > 0 || n.dials.Load() != 1 || len(n.asked()) > 17 {
			t.Errorf("%s late, with %d connections and %d requests", late, n.dials.Load(), len(n.asked()))
		}
		if looks := n.asked(); looks[0].Key != "k" || looks[1].Key != "" || looks[1].MessageID != "7" {
			t.Errorf("a wait must go on by the ID, because the key can become free: %+v", looks[:2])
		}
	})
}

func TestWaitOutlivesBrokenConnections(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		for i := range 5 {
			time.AfterFunc(time.Duration(i+1)*3*time.Second, n.cut)
		}
		if late := n.finishAfter(t, c, time.Minute, WaitOptions{}); late > 0 || n.dials.Load() != 6 {
			t.Errorf("%s late, with %d connections", late, n.dials.Load())
		}
	})
}

func TestWaitLeavesAHalfOpenConnection(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		time.AfterFunc(5*time.Second, func() { n.eachConn(func(c *lossyConn) { c.halfOpen.Store(true) }) })
		if late := n.finishAfter(t, c, 6*time.Second, WaitOptions{}); late > longestWait+DefaultTimeout || n.dials.Load() != 2 {
			t.Errorf("%s late, with %d connections", late, n.dials.Load())
		}
	})
}

// The outage begins just before the node would have responded.
func TestWaitOutlivesAnOutageOfAlmostAMinute(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		time.AfterFunc(19*time.Second, func() { n.down.Store(true); n.cut() })
		time.AfterFunc(19*time.Second+waitOutage-5*time.Second, func() { n.down.Store(false) })
		n.finishAfter(t, c, 2*time.Minute, WaitOptions{})
	})
}

func TestWaitEndsAfterALongOutage(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		time.AfterFunc(5*time.Second, func() { n.down.Store(true); n.cut() })
		began := time.Now()
		_, err := c.Wait(t.Context(), "q", ByID("7"), WaitOptions{})
		if took := time.Since(began); !errors.Is(err, syscall.ECONNREFUSED) || took < waitOutage || took > waitOutage+10*time.Second {
			t.Errorf("got %v after %s", err, took)
		}
	})
}

// A wait that retried without a pause would stop the virtual time.
func TestWaitEndsWithItsContextDuringAnOutage(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		time.AfterFunc(5*time.Second, func() { n.down.Store(true); n.cut() })
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := c.Wait(ctx, "q", ByID("7"), WaitOptions{}); err != context.DeadlineExceeded {
			t.Errorf("got %v", err)
		}
	})
}

func TestWaitWithoutAnyNodeFailsLikeOtherCalls(t *testing.T) {
	const retryTimeout = 5 * time.Second
	testWaits(t, Config{RetryTimeout: retryTimeout}, func(t *testing.T, n *waitNode, c *Client) {
		n.down.Store(true)
		for name, wait := range map[string]func() error{
			"Wait":       func() error { _, err := c.Wait(t.Context(), "q", ByID("7"), WaitOptions{}); return err },
			"WaitForKey": func() error { _, err := c.WaitForKey(t.Context(), "q", ByKey("k")); return err },
			"WaitForSet": func() error { _, err := c.WaitForSet(t.Context(), "s", nil); return err },
		} {
			began := time.Now()
			err := wait()
			if took := time.Since(began); !errors.Is(err, syscall.ECONNREFUSED) || OutcomeOf(err) != NotApplied || took < retryTimeout/2 || took > retryTimeout {
				t.Errorf("%s: got %v after %s", name, err, took)
			}
		}
	})
}

func TestCancelledWaitLeavesTheClientUsable(t *testing.T) {
	testWaits(t, Config{Timeout: time.Second}, func(t *testing.T, n *waitNode, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if job, err := c.Wait(ctx, "q", ByID("7"), WaitOptions{}); err != context.DeadlineExceeded || job.Progress != "half" {
			t.Errorf("got %+v, %v", job, err)
		}
		late := n.finishAfter(t, c, time.Minute, WaitOptions{}) // the response to the first wait arrives in this time
		if late > 0 || c.streams != nil && n.dials.Load() != 1 {
			t.Errorf("%s late, with %d connections", late, n.dials.Load())
		}
	})
}

func TestWaitReportsProgressOnceASecond(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		var seen string
		n.finishAfter(t, c, 3500*time.Millisecond, WaitOptions{OnProgress: func(job Peeked) { seen += job.Progress + " " }})
		if seen != "half half half " {
			t.Errorf("saw %q", seen)
		}
	})
}

func TestWaitPausesIfTheNodeRespondsAtOnce(t *testing.T) {
	testWaits(t, Config{}, func(t *testing.T, n *waitNode, c *Client) {
		n.draining.Store(true)
		time.AfterFunc(time.Second, func() { n.draining.Store(false) })
		if n.finishAfter(t, c, 2*time.Second, WaitOptions{}); len(n.asked()) > 12 {
			t.Errorf("%d requests", len(n.asked()))
		}
	})
}
