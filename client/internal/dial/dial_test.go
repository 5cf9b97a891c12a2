package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// fakeConn counts the open connections of a test.
type fakeConn struct {
	net.Conn
	host string
	open *atomic.Int32
}

func (c fakeConn) Close() error {
	c.open.Add(-1)
	return nil
}

// fakeDialer has hosts that behave as their names say. "dead+near" is a name with two IP addresses.
func fakeDialer(open *atomic.Int32) Dialer {
	delays := map[string]time.Duration{"near": 0, "proxy": time.Second, "far": 400 * time.Millisecond, "dead": time.Minute}
	return Dialer{
		Lookup: func(_ context.Context, host string) ([]string, error) { return strings.Split(host, "+"), nil },
		Proxy: func(r *http.Request) (*url.URL, error) {
			if r.URL.Path == "/proxied" {
				return &url.URL{Host: "proxy:80"}, nil
			}
			return nil, nil
		},
		Connect: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, _, _ := strings.Cut(strings.TrimSuffix(address, ":80"), "+")
			if host == "closed" {
				return nil, syscall.ECONNREFUSED
			}
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(delays[host]):
			}
			if host == "dead" {
				return nil, errors.New("timeout")
			}
			open.Add(1)
			return fakeConn{host: host, open: open}, nil
		},
	}
}

func TestDialContext(t *testing.T) {
	for hosts, want := range map[string]string{
		"near near":                 "near after 0s",
		"far far":                   "far after 400ms",
		"far near":                  "node 1 after 250ms",
		"dead far":                  "node 1 after 650ms",
		"dead closed dead near":     "node 3 after 500ms",
		"closed near":               "connection refused after 0s",
		"dead":                      "timeout after 1m0s",
		"dead closed dead":          "timeout after 1m0s",
		"dead+near":                 "near after 250ms",
		"dead+closed+dead+near":     "near after 500ms",
		"dead dead+near":            "node 1 after 500ms",
		"dead near/proxied":         "timeout after 1m0s",
		"dead/proxied near":         "proxy after 1s",
		"dead near/proxied near":    "node 2 after 250ms",
		"dead/proxied near/proxied": "proxy after 1s",
	} {
		synctest.Test(t, func(t *testing.T) {
			var urls []string
			var nodes []int
			for i, host := range strings.Fields(hosts) {
				urls, nodes = append(urls, "http://"+host), append(nodes, i)
			}
			first := strings.Replace(strings.Fields(hosts)[0], "dead/proxied", "proxy", 1)
			var open atomic.Int32
			began := time.Now()
			conn, err := fakeDialer(&open).DialContext(WithNodes(t.Context(), urls, nodes), "tcp", first+":80")
			got := fmt.Sprint(err)
			if overtaken, ok := errors.AsType[*OvertakenError](err); ok {
				got = fmt.Sprint("node ", overtaken.Winner)
			} else if err == nil {
				got = conn.(fakeConn).host
				conn.Close()
			}
			if got = fmt.Sprint(got, " after ", time.Since(began)); got != want {
				t.Errorf("%s: %s, want %s", hosts, got, want)
			}
			if synctest.Sleep(time.Hour); open.Load() != 0 {
				t.Errorf("%s: %d connections stay open", hosts, open.Load())
			}
		})
	}
}

func TestNameWhoseAddressesRotate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began := fakeDialer(new(atomic.Int32)), time.Now()
		d.Lookup = func(context.Context, string) ([]string, error) { return []string{"near", "dead"}, nil }
		if _, err := d.DialContext(t.Context(), "tcp", "dead+near:80"); err != nil || time.Since(began) != 2*Step {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}
