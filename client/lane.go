package client

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

const (
	// laneWidth limits the calls that are under way, and also the waits that a node holds.
	laneWidth = 64
	// pollStep spaces the looks of all other waits.
	pollStep = time.Second / 300
)

// lanes bounds the connections of a client (sdk/producers.md). Waits have their own lane, so they hold up no send.
type lanes struct {
	http         *http.Client
	calls, waits chan struct{}             // a token for each one under way
	polling      atomic.Int64              // waits outside their lane
	moved        atomic.Pointer[time.Time] // when a node last processed a call
}

// newLanes returns nil if the program has its own transport, and so its own limits.
func newLanes(c *Config) *lanes {
	if c.Transport != nil {
		return nil
	}
	transport := newTransport(c.TLS)
	transport.MaxConnsPerHost = 2 * laneWidth // net/http goes on connecting for a request that has got another connection
	l := &lanes{
		http:  &http.Client{Transport: transport, CheckRedirect: doNotFollow},
		calls: make(chan struct{}, laneWidth), waits: make(chan struct{}, laneWidth),
	}
	l.moved.Store(new(time.Now()))
	return l
}

// inTurn carries out a call after the earlier ones. Long requests and renewals of leases or tokens never queue.
func (c *Client) inTurn(ctx context.Context, r *call) error {
	l := c.lanes
	if l == nil || r.wait > 0 || r.urgent || r.anonymous {
		return c.tryAsUser(ctx, r)
	}
	began := time.Now()
	select {
	case l.calls <- struct{}{}:
		defer func() { <-l.calls }()
	case <-ctx.Done():
		return endedEarly(ctx)
	}
	if min(time.Since(began), time.Since(*l.moved.Load()))-c.timeout > c.retryFor {
		return &Error{Detail: "the request was not sent, because no node has processed the calls before it", Outcome: NotApplied}
	}
	r.inLane = true
	err := c.tryAsUser(ctx, r)
	if e, ok := err.(*Error); !ok || !isUnavailable(e) {
		l.moved.Store(new(time.Now()))
	}
	return err
}

// beginWait returns the seconds for which a node may hold a wait over HTTP. If the lane stays full, that is 0, and the wait polls.
func (l *lanes) beginWait(ctx context.Context, wanted int64) (wait int64, end func()) {
	if l == nil {
		return wanted, func() {}
	}
	defer l.polling.Add(-1)
	select {
	case l.waits <- struct{}{}:
		return wanted, func() { <-l.waits }
	case <-time.After(retry.FirstPause + time.Duration(l.polling.Add(1))*pollStep):
	case <-ctx.Done():
	}
	return 0, func() {}
}

// httpFor returns the connections for a call.
func (c *Client) httpFor(r *call) *http.Client {
	if r.inLane && c.lanes != nil {
		return c.lanes.http
	}
	return c.http
}
