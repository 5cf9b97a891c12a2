package fault

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Scene is the cluster and load that a fault affects. Load is nil in Prepare.
type Scene struct {
	Cluster *nodes.Cluster
	Load    *load.Load
	Random  *rand.Rand // depends only on the seed
	Short   bool       // keep each fault as short as possible
	Logf    func(format string, args ...any)
	// NextBinary is the FastQueue binary to which nodes upgrade. Empty means the same one.
	NextBinary string
	// RoundTrip is the time that the network adds to each round trip between nodes, also without a fault.
	RoundTrip time.Duration
	// IsDelayed reports whether a fault has prepared a network with that delay.
	IsDelayed bool
	LogStore  string

	expected map[*nodes.Process]bool
	linkType string // what forwards the connections between nodes and clients
}

// Evidence describes an injected fault.
type Evidence struct {
	At        time.Time     // time of the injection
	Effective bool          // the fault had the intended effect
	Details   string        // description with numbers
	InFlight  int64         // requests in flight at the injection
	Outage    time.Duration // time from the injection to the first successful new send

	injected time.Time // end of the injection
}

// Expect allows a process to exit because of a fault.
func (s *Scene) Expect(p *nodes.Process) {
	if s.expected == nil {
		s.expected = map[*nodes.Process]bool{}
	}
	s.expected[p] = true
}

// Expected reports whether a process was allowed to exit.
func (s *Scene) Expected(p *nodes.Process) bool { return s.expected[p] }

// requireLink reserves the connections between nodes and clients for one type of forwarding.
func (s *Scene) requireLink(by string) error {
	if s.linkType != "" && s.linkType != by {
		return fmt.Errorf("faults that need %s cannot be combined with faults that need %s: run them in separate rounds", s.linkType, by)
	}
	s.linkType = by
	return nil
}

// Duration returns a random duration on a logarithmic scale. In a short round, it returns the
// minimum.
func (s *Scene) Duration(least, most time.Duration) time.Duration {
	ratio := float64(most) / float64(least)
	d := time.Duration(float64(least) * math.Pow(ratio, s.Random.Float64())) // drawn in every round, so that short rounds use the same random numbers
	if s.Short {
		return least
	}
	return d
}

// inject waits for enough requests in flight and then injects a fault.
func (s *Scene) inject(ctx context.Context, inject func() error) (Evidence, error) {
	if err := s.Load.WaitInFlight(ctx, minInFlight); err != nil {
		return Evidence{}, err
	}
	e := Evidence{At: time.Now(), InFlight: s.Load.InFlight()}
	e.Effective = e.InFlight >= minInFlight
	err := inject()
	e.injected = time.Now()
	return e, err
}

// minInFlight is how many requests must be in flight to make a fault effective.
const minInFlight = 32

// outage measures the time until a new send succeeds after the injection.
func (s *Scene) outage(ctx context.Context, e *Evidence, bound time.Duration) error {
	return s.outageFrom(ctx, e, bound, e.At, e.injected)
}

// outageFrom measures the outage since from. It ends with the first successful send that began after
// the time after. An Evidence keeps the longest outage.
func (s *Scene) outageFrom(ctx context.Context, e *Evidence, bound time.Duration, from, after time.Time) error {
	if err := s.Load.WaitWriteWithin(ctx, bound, after); err != nil {
		return err
	}
	e.Outage = max(e.Outage, time.Since(from))
	return nil
}

// restart starts stopped nodes and waits until they are ready.
func (s *Scene) restart(ctx context.Context, dead ...*nodes.Node) error {
	if err := startAll(dead); err != nil {
		return err
	}
	return waitAllReady(ctx, dead)
}

// restartWith kills a node and restarts it, with further flags for this one start.
func (s *Scene) restartWith(ctx context.Context, n *nodes.Node, flags ...string) error {
	if err := n.Kill(); err != nil {
		return err
	}
	before := n.Flags
	defer func() { n.Flags = before }()
	n.Flags = slices.Concat(before, flags) // the last of two equal flags applies
	return s.restart(ctx, n)
}

func startAll(stopped []*nodes.Node) error {
	for _, n := range stopped {
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}

func waitAllReady(ctx context.Context, started []*nodes.Node) error {
	for _, n := range started {
		if err := n.WaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// leader returns the leader and its view of the cluster.
func (s *Scene) leader(ctx context.Context) (n *nodes.Node, view admin.Cluster, err error) {
	if n, err = s.Cluster.WaitLeader(ctx); err == nil {
		view, err = n.View(ctx)
	}
	return n, view, err
}

// follower returns a random follower.
func (s *Scene) follower(ctx context.Context) (*nodes.Node, error) {
	_, follower, err := leaderAndFollower(ctx, s)
	return follower, err
}

// leaderAndFollower returns the leader and a random follower.
func leaderAndFollower(ctx context.Context, s *Scene) (leader, follower *nodes.Node, err error) {
	if leader, err = s.Cluster.WaitLeader(ctx); err != nil {
		return nil, nil, err
	}
	others := s.Cluster.Others(leader)
	if len(others) == 0 {
		return nil, nil, errors.New("the cluster has no follower")
	}
	return leader, others[s.Random.IntN(len(others))], nil
}

// victim returns the leader or a random follower.
func (s *Scene) victim(ctx context.Context, leader bool) (*nodes.Node, error) {
	if leader {
		return s.Cluster.WaitLeader(ctx)
	}
	return s.follower(ctx)
}

// clientAt returns a client that prefers one node. Unlike Node.API, it retries during an election.
func (s *Scene) clientAt(n *nodes.Node) (*client.Client, error) {
	urls := s.Cluster.URLs(slices.Index(s.Cluster.Nodes, n))
	return s.Cluster.NewClient(client.Config{URLs: urls, Token: s.Cluster.Token()})
}

// metric reads a metric of a node.
func metric(n *nodes.Node, name string) (float64, error) {
	status, page, err := n.Get("/metrics")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(page) {
		if value, ok := strings.CutPrefix(line, name+" "); ok && status == http.StatusOK {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, errors.New(n.Name + " has no metric " + name)
}
