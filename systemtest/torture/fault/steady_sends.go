package fault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	steadyQueue    = "steady-sends"
	steadyInterval = 10 * time.Millisecond
	steadyTime     = time.Minute
	distantDelay   = 60 * time.Millisecond // of a packet, so a round trip takes twice as long
)

// underSteadySends slows the cluster down for a minute, while sends arrive at a fixed rate. The
// clients of the load wait for their responses, so they slow down with the cluster and never build
// a backlog. No send may fail, and the delay must not grow.
func (s *Scene) underSteadySends(ctx context.Context, slowDown, speedUp func()) (Evidence, error) {
	if err := s.Cluster.CreateQueue(ctx, steadyQueue, client.QueueSettings{}); err != nil {
		return Evidence{}, err
	}
	// The sends stand for many producers. With its default transport, one client has only 64 HTTP calls under way.
	transport := &http.Transport{MaxIdleConnsPerHost: 1_000}
	defer transport.CloseIdleConnections()
	var senders []*client.Client
	for i, protocol := range []client.Protocol{client.OnlyHTTP, client.OnlyStream} {
		urls := s.Cluster.URLs(i)[:1] // so the client makes one attempt
		api, err := s.Cluster.NewClient(client.Config{URLs: urls, Token: s.Cluster.Token(), Protocol: protocol, Transport: transport})
		if err != nil {
			return Evidence{}, err
		}
		senders = append(senders, api)
	}
	e, err := s.inject(ctx, func() error { slowDown(); return nil })
	if err != nil {
		return e, err
	}
	delays, failures := sendSteadily(ctx, senders)
	speedUp()
	median := func(some []time.Duration) time.Duration {
		return slices.Sorted(slices.Values(some))[len(some)/2].Round(time.Millisecond)
	}
	early, late := median(delays[:len(delays)/6]), median(delays[5*len(delays)/6:])
	e.Outage = slices.Max(delays)
	e.Details = fmt.Sprintf("%d of %d sends failed; the median delay was %s in the first ten seconds, and %s in the last ten",
		len(failures), len(delays), early, late)
	if len(failures) > 0 {
		return e, fmt.Errorf("%s: %w", e.Details, failures[0])
	}
	if late > 2*early {
		return e, errors.New(e.Details)
	}
	return e, senders[0].DeleteQueue(ctx, steadyQueue)
}

func sendSteadily(ctx context.Context, senders []*client.Client) (delays []time.Duration, failures []error) {
	count, start := int(steadyTime/steadyInterval), time.Now()
	delays, failures = make([]time.Duration, count), make([]error, count)
	var all sync.WaitGroup
	for i := range count {
		planned := start.Add(time.Duration(i) * steadyInterval)
		nodes.Pause(ctx, time.Until(planned))
		all.Go(func() {
			key := client.IdempotencyKey(rand.Text()) // keeps the client from combining sends
			_, failures[i] = senders[i%len(senders)].Send(ctx, steadyQueue, client.Message{Body: "job"}, key)
			delays[i] = time.Since(planned)
		})
	}
	all.Wait()
	return delays, slices.DeleteFunc(failures, func(err error) bool { return err == nil })
}

// distantNodes delays all packets between nodes, under steady sends.
type distantNodes struct{ badLink }

func newDistantNodes(w *testNetwork) Fault {
	const description = "for a minute, packets between nodes take 60 ms, and 100 sends a second arrive"
	return distantNodes{badLink{w: w, kind: kind{
		name: "distant-nodes", description: description, needs: Needs{Root: true}, maxOutage: defaultMaxOutage,
	}}}
}

// Inject implements Fault.
func (f distantNodes) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	before := f.w.network.Total()
	e, err := s.underSteadySends(ctx, func() { f.w.network.SetAll(netns.Rule{Delay: distantDelay}) }, f.w.clear)
	e.Effective = e.Effective && f.w.network.Total().Sub(before).Late >= minBadPackets
	return e, errors.Join(err, f.w.heal(ctx, s))
}
