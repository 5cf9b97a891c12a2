package client

import (
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// A worker cannot wait for the timeout of a silent node, because its leases may expire first. It cannot tell such a node from a slow
// network either. So it begins another attempt without ending the earlier one, and uses the first response.

const (
	// stepsPerLease divides a lease into the steps in which a worker reacts to silence.
	stepsPerLease = 10
	// extraAttempts come on top of one for each address, because a load balancer can choose a silent node again.
	extraAttempts = 3
)

// roundTrip sends a request to the node at base. If a lease depends on it and the node is silent, the next nodes get it, too.
func (c *Client) roundTrip(r *call, base string, request *http.Request) (*http.Response, error) {
	lease := retry.LeaseOf(request.Context())
	pool := c.httpFor(r)
	if lease == 0 || !r.repeatable {
		return pool.Do(request)
	}
	type result struct {
		i        int
		response *http.Response
		err      error
	}
	first, path, step, began := slices.Index(c.bases, base), r.path, lease/stepsPerLease, time.Now()
	discard := func(r result) {
		if r.err == nil {
			r.response.Body.Close()
		}
	}
	ended := retry.Overlap[result]{
		First: 2 * step, Step: step, Most: len(c.bases) + extraAttempts, Discard: discard,
		Decides: func(r result) bool { return r.i == 0 || r.err == nil && isResultOfNode(r.response) },
		Attempt: func(i int) (r result) {
			if r.i = i; i == 0 {
				r.response, r.err = pool.Do(request)
			} else {
				r.response, r.err = sendCopy(pool, request, c.bases[(first+i)%len(c.bases)]+path)
			}
			return r
		},
	}.Run()
	last := ended[len(ended)-1]
	for _, failed := range ended[:len(ended)-1] {
		discard(failed)
	}
	if r.doubt.IsZero() && time.Since(began) >= 2*step { // another copy may have had the effect
		r.doubt = began
	}
	if last.i > 0 {
		c.current.Store(uint32((first + last.i) % len(c.bases)))
	}
	return last.response, last.err
}

// isResultOfNode reports whether a response makes it needless to wait for the other copies of its request.
func isResultOfNode(r *http.Response) bool {
	return r.StatusCode < 300 || r.StatusCode < 500 && r.Header.Get("X-Request-Id") != ""
}

// sendCopy uses a new connection, because the idle ones may lead to the silent node.
func sendCopy(pool *http.Client, request *http.Request, to string) (_ *http.Response, err error) {
	again := request.Clone(request.Context())
	if again.URL, err = url.Parse(to); err != nil {
		return nil, err
	}
	if again.Body, err = request.GetBody(); err != nil {
		return nil, err
	}
	pool.CloseIdleConnections()
	return pool.Do(again)
}
