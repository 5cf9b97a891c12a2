package fault

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// With one limping node, the median send must be back within maxSlowdown times its usual latency
// after recoveryLimit.
const (
	maxSlowdown   = 3
	recoveryLimit = time.Minute
)

const (
	probeQueue = "latency-probe"
	// probeInterval is the time between two sends through one node.
	probeInterval = 40 * time.Millisecond
	// probeWindow is the length of a measurement.
	probeWindow = 3 * time.Second
	// probeTimeout is also the latency of a send that fails.
	probeTimeout = 5 * time.Second
	// maxDiskDelay is below the second after which a leader's disk counts as hanging.
	maxDiskDelay = 800 * time.Millisecond
)

// latencyProbe measures how long sends take. The load can use all CPUs, and its own delays would
// then hide those of a disk. So the probe holds the load during each measurement.
type latencyProbe struct {
	load    *load.Load
	senders []*client.Client // one for each node
	usual   time.Duration    // the result of measure before the fault
}

// withLatencyProbe measures the usual latency, and then calls inject. It does not call inject if
// the machine is so busy that the slowest disk would be within the bound.
func (s *Scene) withLatencyProbe(
	ctx context.Context, inject func(*latencyProbe) (Evidence, error),
) (Evidence, error) {
	admin, err := s.clientAt(s.Cluster.Nodes[0])
	if err != nil {
		return Evidence{}, err
	}
	settings := client.QueueSettings{MaxLength: nodes.QueueLength}
	if _, err := admin.CreateQueue(ctx, probeQueue, settings); err != nil {
		return Evidence{}, err
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 100}
	defer transport.CloseIdleConnections()
	p := &latencyProbe{load: s.Load}
	for _, n := range s.Cluster.Nodes {
		api, err := s.Cluster.NewClient(client.Config{
			URLs: []string{n.URL()}, Token: s.Cluster.Token(),
			Protocol: client.OnlyHTTP, Transport: transport,
		})
		if err != nil {
			return Evidence{}, err
		}
		p.senders = append(p.senders, api)
	}
	p.usual = p.measure(ctx)
	e := Evidence{Details: fmt.Sprintf("the median send takes %s without a fault", p.usual)}
	if maxSlowdown*p.usual < maxDiskDelay {
		if e, err = inject(p); err != nil {
			return e, err
		}
	}
	return e, admin.DeleteQueue(ctx, probeQueue)
}

// diskDelay returns a delay with which a send that waits for the disk cannot count as recovered.
// With a usual latency of 50 ms, for example, the bound is 150 ms and the delay at least 300 ms.
func (p *latencyProbe) diskDelay(least time.Duration) time.Duration {
	return min(max(least, 2*maxSlowdown*p.usual), maxDiskDelay)
}

// measure holds the load, and returns the result of sendThroughAll.
func (p *latencyProbe) measure(ctx context.Context) time.Duration {
	release := p.load.Hold()
	defer release()
	return p.sendThroughAll(ctx)
}

// sendThroughAll sends through all nodes for probeWindow, and returns the median of the slowest
// node. The median of all sends would hide a problem of one node in three.
func (p *latencyProbe) sendThroughAll(ctx context.Context) time.Duration {
	const count = int(probeWindow / probeInterval)
	latencies := make([][count]time.Duration, len(p.senders))
	var sends sync.WaitGroup
	start := time.Now()
	for i := range count {
		nodes.Pause(ctx, time.Until(start.Add(time.Duration(i)*probeInterval)))
		for k, api := range p.senders {
			sends.Go(func() { latencies[k][i] = timeSend(ctx, api) })
		}
	}
	sends.Wait()
	var slowest time.Duration
	for _, ofNode := range latencies {
		slices.Sort(ofNode[:])
		slowest = max(slowest, ofNode[count/2])
	}
	return slowest.Round(100 * time.Microsecond)
}

func timeSend(ctx context.Context, api *client.Client) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	key := client.IdempotencyKey(rand.Text()) // keeps the client from combining sends
	began := time.Now()
	if _, err := api.Send(ctx, probeQueue, client.Message{Body: "job"}, key); err != nil {
		return probeTimeout
	}
	return time.Since(began)
}

// measureSettled is like measure, but first lets the nodes work off what a fault has delayed.
func (p *latencyProbe) measureSettled(ctx context.Context) time.Duration {
	nodes.Pause(ctx, probeWindow)
	return p.measure(ctx)
}

// awaitRecovery repeats a measurement under a fault until its result is within the bound. A busy
// machine spoils single measurements, but a node that limps spoils all of them.
//
// If none is good, the machine may have become busier since the start. So measureWithout lifts the
// fault and measures the usual latency again. If that explains the results, the fault counts as
// having had no effect, and the round repeats it.
func awaitRecovery(
	e *Evidence, usual time.Duration,
	measure func() (time.Duration, error), measureWithout func() time.Duration,
) error {
	var medians []time.Duration
	for len(medians) == 0 || time.Since(e.At) < recoveryLimit {
		median, err := measure()
		if err != nil {
			return err
		}
		medians = append(medians, median)
		e.Details = fmt.Sprintf("the median send took %s before the fault, and %v in its %s",
			usual, medians, time.Since(e.At).Round(time.Second))
		if median <= maxSlowdown*usual {
			return nil
		}
	}
	after := measureWithout()
	e.Details += fmt.Sprintf(", and %s afterwards", after)
	if slices.Min(medians) <= maxSlowdown*after {
		e.Effective = false
		return nil
	}
	return fmt.Errorf("the median send is not back within %d times its usual latency after %s",
		maxSlowdown, recoveryLimit)
}
