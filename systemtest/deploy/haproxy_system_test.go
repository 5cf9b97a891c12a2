//go:build system

package deploy

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// requestsAtKill must be under way at the moment of a kill.
const requestsAtKill = 32

// startProxied starts a cluster and HAProxy in front of it.
func startProxied(t *testing.T) (*harness.Cluster, *harness.Proxy) {
	t.Helper()
	c := harness.StartCluster(t, 3)
	p := harness.StartProxy(t, [3]string{c.Members[0].HTTP, c.Members[1].HTTP, c.Members[2].HTTP})
	p.WaitReady()
	return c, p
}

func TestSystemProxyHidesADrainingNode(t *testing.T) {
	t.Parallel()
	c, p := startProxied(t)
	r := newRetries()
	l := harness.StartLoadThrough(c, func(_ int, base http.RoundTripper) (*client.Client, error) {
		return p.ClientOf(c, r.through(base)), nil
	})
	c.MustCreateQueue("quiet", time.Second)
	polls := startPolls(l, "quiet", p.ClientOf(c, r.through(http.DefaultTransport)))
	l.MustWaitAcknowledged(300, 30)
	leader := c.MustWaitLeader()
	leader.MustTerminate()
	// The nodes n0 to n2 of a test cluster are n1 to n3 in the file.
	p.Says(fmt.Sprintf("Server ready/n%d is DOWN, reason: Layer7 wrong status, code: 503", slices.Index(c.Members, leader)+1))
	if !leader.Running() {
		t.Error("HAProxy took the node out of the rotation when it had gone")
	}
	if code := leader.Wait(); code != 0 {
		t.Errorf("ended with code %d, want 0", code)
	}
	l.MustWaitAcknowledged(300, 30)
	polls()
	l.MustFinish()
	r.check(t)
}

func TestSystemProxyHidesAFailedNode(t *testing.T) {
	t.Parallel()
	c, p := startProxied(t)
	r := newRetries()
	l := harness.StartLoadThrough(c, func(_ int, base http.RoundTripper) (*client.Client, error) {
		return p.ClientOf(c, r.through(base)), nil
	})
	l.MustWaitAcknowledged(300, 30)
	killed := c.MustWaitLeader()
	must(t, l.WaitInFlight(t.Context(), requestsAtKill))
	killed.MustKill()
	l.MustWaitWriteAfter(time.Now())
	l.MustWaitAcknowledged(300, 30)
	l.MustFinish()
	r.check(t)

	// The last node has no quorum, so it is not ready. Requests still reach it.
	before := len(p.Output())
	c.OtherMembers(killed)[0].MustKill()
	harness.Eventually(t, "HAProxy finds no node ready", func() error {
		if !strings.Contains(p.Output()[before:], "backend 'ready' has no server available") {
			return errors.New("not yet")
		}
		return nil
	})
	if _, err := admin.New(p.ClientOf(c, nil)).Cluster(t.Context()); err != nil {
		t.Errorf("the view of a node that is not ready: %v", err)
	}
}

// startPolls keeps long polls waiting on an empty queue until the returned function is called.
func startPolls(l *harness.Load, queue string, api *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(l.T.Context())
	for range 8 {
		l.Go(func() {
			for ctx.Err() == nil {
				got, err := api.Receive(l.T.Context(), queue, client.ReceiveOptions{Wait: 2 * time.Second})
				if err != nil || len(got) != 0 {
					l.T.Errorf("a poll of an empty queue ended with %v, %v", got, err)
				}
			}
		})
	}
	return cancel
}

// TestSystemProxyEndsTheLongPollOfADisconnectedClient checks that no message is leased for a client
// that has left.
func TestSystemProxyEndsTheLongPollOfADisconnectedClient(t *testing.T) {
	t.Parallel()
	c, p := startProxied(t)
	c.MustCreateQueue("orders", time.Hour)
	api := p.ClientOf(c, nil)
	ctx, leave := context.WithCancel(t.Context())
	left := make(chan error, 1)
	go func() {
		_, err := api.Receive(ctx, "orders", client.ReceiveOptions{Wait: 20 * time.Second})
		left <- err
	}()
	// When the second poll returns, the first one has begun.
	if _, err := api.Receive(t.Context(), "orders", client.ReceiveOptions{Wait: time.Second}); err != nil {
		t.Fatal(err)
	}
	leave()
	if err := <-left; !errors.Is(err, context.Canceled) {
		t.Fatalf("the poll ended with %v, before the client left", err)
	}
	if _, err := api.Send(t.Context(), "orders", client.Message{Body: "for somebody who is there"}); err != nil {
		t.Fatal(err)
	}
	got, err := api.Receive(t.Context(), "orders", client.ReceiveOptions{Wait: 10 * time.Second})
	if err != nil || len(got) != 1 {
		t.Errorf("received %v, %v; want the message", got, err)
	}
	for _, path := range []string{"/metrics", "/metrics?queue=a", "/%6detrics"} {
		if status, _, err := p.Get(path); err != nil || status != http.StatusForbidden {
			t.Errorf("%s through the proxy: %d, %v; want 403", path, status, err)
		}
	}
}

// On an overloaded machine, all checks are slow. That must not turn into a cluster without nodes.
func TestSystemProxyKeepsSlowNodes(t *testing.T) {
	t.Parallel()
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Second) }))
	t.Cleanup(slow.Close)
	node := slow.Listener.Addr().String()
	p := harness.StartProxy(t, [3]string{node, node, node})
	p.Says("backend 'ready' has no server available")
	for range 4 {
		if status, body, err := p.Get("/"); status != http.StatusOK {
			t.Fatalf("%d %s, %v", status, body, err)
		}
	}
}

func TestSystemProxyWithoutNodesReturnsNotApplied(t *testing.T) {
	t.Parallel()
	p := harness.StartProxy(t, [3]string{fixture.FreeAddress(t), fixture.FreeAddress(t), fixture.FreeAddress(t)})
	r, err := http.Post(p.URL()+"/v1/queue/orders", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	var body struct {
		Outcome client.Outcome `json:"outcome"`
	}
	if err := json.UnmarshalRead(r.Body, &body); err != nil {
		t.Fatal(err)
	}
	if r.StatusCode != http.StatusServiceUnavailable || body.Outcome != client.NotApplied || r.Header.Get("Retry-After") != "1" {
		t.Errorf("answered %d %+v, Retry-After %q; want 503, not_applied and 1", r.StatusCode, body, r.Header.Get("Retry-After"))
	}
}
