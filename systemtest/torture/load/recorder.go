package load

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// connectionsPerNode is the maximum number of idle connections to each node.
const connectionsPerNode = 256

// recorder sends the requests of all workers. It records each failed attempt to receive, including
// those that a client retries, and counts failed requests by node. Canceled requests do not count.
// It puts a Wire into each stream.
type recorder struct {
	*http.Transport
	history *history.History

	mu      sync.Mutex
	failed  map[failure]int
	wires   map[*Wire]bool
	traffic Traffic
}

// failure is the URL of a node, and the kind of a request that has failed there.
type failure struct{ node, kind string }

func newRecorder(h *history.History) *recorder {
	t := &http.Transport{MaxIdleConnsPerHost: connectionsPerNode, IdleConnTimeout: time.Minute}
	return &recorder{Transport: t, history: h, failed: map[failure]int{}, wires: map[*Wire]bool{}}
}

// receivingFrom is the context key for the queue of a receive.
type receivingFrom struct{}

// needsIssuer is the context key of requests that make a node call a server of the load. A node in a network namespace
// cannot reach it, and its 503 is then no failure of the cluster.
type needsIssuer struct{}

func withQueue(ctx context.Context, queue string) context.Context {
	return context.WithValue(ctx, receivingFrom{}, queue)
}

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	start, node := time.Now(), request.URL.Scheme+"://"+request.URL.Host
	sent := fromOtherClient(request)
	if err := addOverflow(sent); err != nil {
		return nil, err
	}
	response, err := r.Transport.RoundTrip(sent)
	if err == nil && response.StatusCode == http.StatusSwitchingProtocols {
		response.Body = r.newWire(node, response.Body.(io.ReadWriteCloser))
	}
	if err == nil && response.StatusCode < http.StatusInternalServerError {
		return response, nil
	}
	canceled := request.Context().Err() != nil && time.Since(start) < client.DefaultTimeout/2
	if !canceled && request.Context().Value(needsIssuer{}) == nil {
		r.count(node, kindOf(request, response))
	}
	if queue, ok := request.Context().Value(receivingFrom{}).(string); ok {
		r.history.AddFailure(&history.Failure{Span: history.Span{Start: start, End: time.Now()}, Queue: queue})
	}
	return response, err
}

// kindOf describes a failed request without the names in its path. response can be nil.
func kindOf(request *http.Request, response *http.Response) string {
	route, _, _ := strings.Cut(strings.TrimPrefix(request.URL.Path, "/v1/"), "/")
	if response == nil {
		return "/v1/" + route + " without a response"
	}
	return fmt.Sprint("/v1/", route, " with status ", response.StatusCode)
}

// fromOtherClient sets a random client address. Otherwise the nodes would block all workers after a
// few wrong passwords, which occur when workers delete each other's users.
func fromOtherClient(request *http.Request) *http.Request {
	r := request.WithContext(request.Context())
	r.Header = request.Header.Clone()
	r.Header.Set("X-Forwarded-For", netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, rand.Uint32()))).String())
	return r
}

func (r *recorder) count(node, kind string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed[failure{node, kind}]++
}

func (r *recorder) carried(t Traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.traffic.Add(t)
}

// failedExcept counts the failed requests to other nodes by their kind.
func (r *recorder) failedExcept(node string) map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	kinds := map[string]int{}
	for f, n := range r.failed {
		if f.node != node {
			kinds[f.kind] += n
		}
	}
	return kinds
}
