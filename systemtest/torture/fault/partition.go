package fault

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	// minCutPackets makes the fault effective.
	minCutPackets = 20
	// rejectionTimeout is how long a node without quorum may take to reject a request. Normally it
	// takes four seconds.
	rejectionTimeout = 15 * time.Second
)

// partition drops packets between some nodes. A majority stays connected, so writes continue.
type partition struct {
	kind
	w *testNetwork
	// cut sets the rules. leader and follower are the numbers of these nodes, and all drops every
	// packet.
	cut func(n *netns.Network, leader, follower int, all netns.Rule)
	// isolated is the node that loses contact with the quorum.
	isolated role
	// bridged means that the isolated node still reaches a third node. If that one becomes the
	// leader, the isolated node has a quorum again.
	bridged bool
}

// role selects one of the two nodes of a partition.
type role int

const (
	nobody role = iota
	theLeader
	theFollower
)

func newPartitions(w *testNetwork) (all []Fault) {
	for _, p := range []partition{
		{kind: kind{name: "isolate-leader", description: "the leader and the other nodes exchange no packets"}, isolated: theLeader,
			cut: func(n *netns.Network, l, _ int, all netns.Rule) { n.SetAround(l, all, all) }},
		{kind: kind{name: "isolate-follower", description: "a follower and the other nodes exchange no packets"}, isolated: theFollower,
			cut: func(n *netns.Network, _, f int, all netns.Rule) { n.SetAround(f, all, all) }},
		{kind: kind{name: "mute-leader", description: "the leader receives packets, but the other nodes receive none from it"}, isolated: theLeader,
			cut: func(n *netns.Network, l, _ int, all netns.Rule) { n.SetAround(l, all, netns.Rule{}) }},
		{kind: kind{name: "deaf-leader", description: "the leader sends packets, but receives none"}, isolated: theLeader,
			cut: func(n *netns.Network, l, _ int, all netns.Rule) { n.SetAround(l, netns.Rule{}, all) }},
		{kind: kind{name: "mute-follower", description: "a follower receives packets, but the other nodes receive none from it"}, isolated: theFollower,
			cut: func(n *netns.Network, _, f int, all netns.Rule) { n.SetAround(f, all, netns.Rule{}) }},
		{kind: kind{name: "deaf-follower", description: "a follower sends packets, but receives none"}, isolated: theFollower,
			cut: func(n *netns.Network, _, f int, all netns.Rule) { n.SetAround(f, netns.Rule{}, all) }},
		{kind: kind{name: "part-leader", description: "the leader and one follower exchange no packets, but both reach the third node"}, isolated: theFollower, bridged: true,
			cut: func(n *netns.Network, l, f int, all netns.Rule) { n.SetBetween(l, f, all) }},
		{kind: kind{name: "part-followers", description: "followers exchange no packets, but all of them reach the leader"},
			cut: func(n *netns.Network, l, _ int, all netns.Rule) {
				n.SetAll(all)
				n.SetAround(l, netns.Rule{}, netns.Rule{})
			}},
	} {
		p.w, p.needs, p.maxOutage = w, Needs{Root: true}, defaultMaxOutage
		all = append(all, p)
	}
	return all
}

func (f partition) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f partition) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leader, follower, err := leaderAndFollower(ctx, s)
	if err != nil {
		return Evidence{}, err
	}
	if err := s.Cluster.LogIn(ctx); err != nil { // the token may expire during a long round
		return Evidence{}, err
	}
	lasts := s.Duration(4*time.Second, 20*time.Second)
	before := f.w.network.Total()
	defer f.w.clear()
	e, err := s.inject(ctx, func() error {
		f.cut(f.w.network, f.w.space(leader), f.w.space(follower), netns.Rule{Cut: true})
		return nil
	})
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	alone := map[role]*nodes.Node{theLeader: leader, theFollower: follower}[f.isolated]
	if alone != nil {
		err := checkRejects(ctx, s, alone)
		if err != nil && f.bridged {
			if now, failure := s.Cluster.WaitLeader(ctx); failure == nil && now != leader {
				e.Details, e.Effective = fmt.Sprintf("the leader changed from %s to %s, which %s can reach", leader.Name, now.Name, alone.Name), false
				return e, f.w.heal(ctx, s)
			}
		}
		if err != nil {
			return e, err
		}
	}
	vital := followersFirst(s.Cluster, leader, follower)
	if f.isolated == nobody { // only the leader holds the cluster together
		vital = leaderFirst(s.Cluster, leader)
	}
	if err := testTolerance(ctx, s, &e, e.injected, vital); err != nil {
		return e, err
	}
	nodes.Pause(ctx, time.Until(e.At.Add(lasts)))
	now, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	taken := f.w.network.Total().Sub(before).Cut
	e.Details = fmt.Sprintf("%d packets dropped in %s; leader %s, then %s", taken, time.Since(e.At).Round(time.Second), leader.Name, now.Name)
	e.Effective = e.Effective && taken >= minCutPackets && (f.isolated != theLeader || now != leader)
	if err := f.w.heal(ctx, s); err != nil {
		return e, err
	}
	return e, awaitFullTolerance(ctx, s)
}

// checkRejects waits until a node without quorum is not ready. Then it checks that the node rejects
// a request in time.
func checkRejects(ctx context.Context, s *Scene, n *nodes.Node) error {
	if err := n.WaitUnready(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, rejectionTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL()+"/v1/queues", nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+s.Cluster.Token())
	began := time.Now()
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return fmt.Errorf("send request to %s, which has no quorum: %w", n.Name, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusServiceUnavailable || err != nil {
		return fmt.Errorf("%s has no quorum, but responded with %d %s, %v", n.Name, response.StatusCode, body, err)
	}
	s.Logf("%s has no quorum and rejected a request after %s", n.Name, time.Since(began).Round(time.Millisecond))
	return nil
}
