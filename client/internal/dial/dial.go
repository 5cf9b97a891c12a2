// Package dial opens TCP connections without waiting for a dead machine, which sends no reset
// (sdk/producers.md#a-dead-machine). Only connections race, so no request is sent twice.
package dial

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// Step is the head start that an attempt to connect has over the next one.
const Step = 250 * time.Millisecond

// Dialer connects for an http.Transport.
type Dialer struct {
	Connect func(ctx context.Context, network, address string) (net.Conn, error)
	Lookup  func(ctx context.Context, host string) ([]string, error)
	Proxy   func(*http.Request) (*url.URL, error) // that of the transport
}

// New returns a Dialer with the defaults of net/http.
func New() Dialer {
	return Dialer{
		Connect: new(net.Dialer).DialContext,
		Lookup: func(ctx context.Context, host string) ([]string, error) {
			return net.DefaultResolver.LookupHost(ctx, host)
		},
		Proxy: http.ProxyFromEnvironment,
	}
}

// OvertakenError means that another node has accepted a connection first. The request was not sent.
type OvertakenError struct {
	Winner int // the position among the nodes of WithNodes
}

func (e *OvertakenError) Error() string { return "another node has accepted a connection first" }

// candidates are the nodes that can take a request.
type candidates struct {
	request context.Context
	urls    []string
	nodes   []int // indexes into urls; the request goes to the first one
}

type candidatesKey struct{}

// WithNodes returns the context for a request to urls[nodes[0]]. If that node is slow to accept a
// new connection and one of the others is faster, the request fails with an OvertakenError.
func WithNodes(ctx context.Context, urls []string, nodes []int) context.Context {
	if len(nodes) < 2 {
		return ctx
	}
	return context.WithValue(ctx, candidatesKey{}, candidates{ctx, urls, nodes})
}

// DialContext is the function for http.Transport.
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c, _ := ctx.Value(candidatesKey{}).(candidates)
	if len(c.nodes) == 0 || address != d.directAddress(c.urls[c.nodes[0]]) {
		return d.anyIP(ctx, network, address)
	}
	won := race(ctx, len(c.nodes), true, func(ctx context.Context, i int) (net.Conn, error) {
		if i == 0 {
			return d.anyIP(ctx, network, address)
		}
		other := d.directAddress(c.urls[c.nodes[i]])
		if other == "" {
			return nil, fmt.Errorf("%s is behind a proxy", c.urls[c.nodes[i]])
		}
		ctx, cancel := context.WithCancel(ctx) // net/http lets ctx outlive the request
		defer cancel()
		defer context.AfterFunc(c.request, cancel)()
		return d.anyIP(ctx, network, other)
	})
	if won.index == 0 {
		return won.conn, won.err
	}
	won.close()
	return nil, &net.OpError{Op: "dial", Net: network, Err: &OvertakenError{won.index}}
}

// directAddress returns the host and port of a URL, or nothing if its requests pass a proxy.
func (d Dialer) directAddress(nodeURL string) string {
	u, err := url.Parse(nodeURL)
	if err != nil {
		return ""
	}
	if proxy, err := d.Proxy(&http.Request{URL: u}); proxy != nil || err != nil {
		return ""
	}
	defaultPort := "80"
	if u.Scheme == "https" {
		defaultPort = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPort))
}

// anyIP connects to any IP address of a host. Package net waits for the first address of each
// family until the kernel gives up, so the other addresses join after a step.
func (d Dialer) anyIP(ctx context.Context, network, address string) (net.Conn, error) {
	won := race(ctx, 2, true, func(ctx context.Context, i int) (net.Conn, error) {
		if i == 0 {
			return d.Connect(ctx, network, address)
		}
		host, port, _ := net.SplitHostPort(address) // net/http has joined them
		ips, err := d.Lookup(ctx, host)
		if len(ips) < 2 {
			return nil, cmp.Or(err, fmt.Errorf("%s has no other IP address", host))
		}
		// DNS can rotate its answers, so the first address may be another one than that of attempt 0.
		other := race(ctx, len(ips), false, func(ctx context.Context, i int) (net.Conn, error) {
			return d.Connect(ctx, network, net.JoinHostPort(ips[(i+1)%len(ips)], port))
		})
		return other.conn, other.err
	})
	return won.conn, won.err
}

type result struct {
	index int
	conn  net.Conn
	err   error
}

func (r result) close() {
	if r.err == nil {
		r.conn.Close()
	}
}

// race begins an attempt after each step or failure, and returns the first connection or the last
// error. With endsWithFirst, a failure of attempt 0 ends the race.
func race(ctx context.Context, attempts int, endsWithFirst bool, connect func(context.Context, int) (net.Conn, error)) result {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := retry.Overlap[result]{
		Stagger: Step, Least: attempts, Most: attempts, Discard: result.close,
		Decides: func(r result) bool { return r.err == nil || endsWithFirst && r.index == 0 },
		Attempt: func(i int) result {
			conn, err := connect(ctx, i)
			return result{i, conn, err}
		},
	}.Run()
	return ended[len(ended)-1]
}
