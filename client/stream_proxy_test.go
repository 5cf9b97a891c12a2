package client_test

import (
	"bytes"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// proxy forwards connections to a node, and breaks streams on demand.
type proxy struct {
	url       string
	streams   atomic.Int64 // that were opened
	requests  atomic.Int64 // connections that began with another request
	swallow   atomic.Bool  // drop what the node writes on streams
	noUpgrade atomic.Bool  // remove the header Upgrade

	mu   sync.Mutex
	open []net.Conn // both ends of the streams
}

func newProxy(t *testing.T, nodeURL string) *proxy {
	l := checked(net.Listen("tcp", "127.0.0.1:0"))
	p := &proxy{url: "http://" + l.Addr().String()}
	t.Cleanup(func() { l.Close(); p.cut() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if node, err := net.Dial("tcp", strings.TrimPrefix(nodeURL, "http://")); err == nil {
				p.forward(c, node)
			}
		}
	}()
	return p
}

func (p *proxy) forward(c, node net.Conn) {
	var isStream atomic.Bool
	pump := func(from, to net.Conn, change func([]byte) []byte) {
		defer from.Close()
		defer to.Close()
		for b := make([]byte, 32<<10); ; {
			n, err := from.Read(b)
			if _, writeErr := to.Write(change(b[:n])); err != nil || writeErr != nil {
				return
			}
		}
	}
	go pump(c, node, func(b []byte) []byte {
		if bytes.HasPrefix(b, []byte("POST /v1/queue/")) {
			p.requests.Add(1)
		}
		if p.noUpgrade.Load() {
			return bytes.Replace(b, []byte("Upgrade: websocket\r\n"), nil, 1)
		}
		return b
	})
	go pump(node, c, func(b []byte) []byte {
		if isStream.Load() && p.swallow.Load() {
			return nil
		}
		if bytes.HasPrefix(b, []byte("HTTP/1.1 101")) {
			isStream.Store(true)
			p.streams.Add(1)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.open = append(p.open, c, node)
		}
		return b
	})
}

// cut closes all streams.
func (p *proxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.open {
		c.Close()
	}
	p.open = nil
}

// proxied is a real node behind a proxy.
type proxied struct {
	*proxy
	t     *testing.T
	admin *client.Client // uses HTTP, without the proxy
}

func newProxied(t *testing.T) *proxied {
	if testing.Short() {
		t.Skip("runs a node")
	}
	url, stop := startNode()
	t.Cleanup(stop)
	c := &proxied{proxy: newProxy(t, url), t: t}
	c.admin = checked(client.New(client.Config{URLs: []string{url}, Username: exampleAdmin, Password: examplePassword, Protocol: client.OnlyHTTP}))
	return c
}

// client returns a client that goes through the proxy.
func (c *proxied) client(config client.Config) *client.Client {
	config.URLs = []string{c.url}
	if config.APIKey == "" {
		config.Token = checked(c.admin.Token(c.t.Context()))
	}
	api := checked(client.New(config))
	c.t.Cleanup(api.Close)
	return api
}

func (c *proxied) queue(name string) client.QueueDetails {
	return checked(c.admin.Queue(c.t.Context(), name))
}

// until waits for a condition.
func until(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !isTrue(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("never happened: " + what)
		}
	}
}
