package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/netns"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// badLink slows down or damages all links between nodes. The cluster must keep working, even if
// another fault happens in the meantime.
type badLink struct {
	kind
	during Fault // another fault in the meantime, or nil
	w      *testNetwork
	rule   func(random *rand.Rand) netns.Rule
	// affected returns the number of lost or delayed packets.
	affected func(netns.Flow) uint64
}

const (
	minBadPackets    = 50              // makes the fault effective
	oneMegabit       = 125_000         // bytes per second
	badLinkMaxOutage = 3 * time.Minute // with 20 % packet loss, a request takes seconds
)

func newBadLinks(w *testNetwork) (all []Fault) {
	storm := func(*rand.Rand) netns.Rule {
		return netns.Rule{Loss: 0.02, Double: 0.02, Delay: 5 * time.Millisecond, Jitter: 20 * time.Millisecond, BytesPerSecond: 10 * oneMegabit}
	}
	overtaken := func(f netns.Flow) uint64 { return f.Overtaken }
	for _, l := range []badLink{
		{kind: kind{name: "loss", description: "1, 5 or 20 % of the packets between nodes are lost"},
			rule:     func(r *rand.Rand) netns.Rule { return netns.Rule{Loss: []float64{0.01, 0.05, 0.20}[r.IntN(3)]} },
			affected: func(f netns.Flow) uint64 { return f.Lost * 10 }}, // each loss causes a retransmission
		{kind: kind{name: "delay", description: "packets between nodes take 25 to 75 ms and arrive in a different order"},
			rule: func(*rand.Rand) netns.Rule {
				return netns.Rule{Delay: 25 * time.Millisecond, Jitter: 50 * time.Millisecond}
			},
			affected: func(f netns.Flow) uint64 { return f.Late }},
		{kind: kind{name: "slow-links", description: "all links between nodes have 1 Mbit/s"},
			rule:     func(*rand.Rand) netns.Rule { return netns.Rule{BytesPerSecond: oneMegabit} },
			affected: func(f netns.Flow) uint64 { return f.Late }},
		{kind: kind{name: "storm", description: "packets between nodes are lost, delayed, duplicated and reordered, at 10 Mbit/s"},
			rule:     storm,
			affected: overtaken},
		{kind: kind{name: "kill-leader-in-storm", description: "kill-leader during a storm"}, rule: storm, affected: overtaken,
			during: killLeader{kind{maxOutage: badLinkMaxOutage}}},
		{kind: kind{name: "kill-all-in-storm", description: "kill-all during a storm"}, rule: storm, affected: overtaken,
			during: killAll{kind{maxOutage: badLinkMaxOutage}}},
		{kind: kind{name: "transfers-in-storm", description: "transfers during a storm"}, rule: storm, affected: overtaken,
			during: transfers{kind{maxOutage: badLinkMaxOutage}}},
	} {
		l.w, l.needs, l.maxOutage = w, Needs{Root: true}, badLinkMaxOutage
		all = append(all, l)
	}
	return append(all, newDistantNodes(w))
}

func (f badLink) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, true)
}

// Inject implements Fault.
func (f badLink) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	rule, lasts := f.rule(s.Random), s.Duration(4*time.Second, 30*time.Second)
	before := f.w.network.Total()
	defer f.w.clear()
	e, err := s.inject(ctx, func() error {
		f.w.network.SetAll(rule)
		return nil
	})
	if err != nil {
		return e, err
	}
	sends, deletes := s.Load.History().Acknowledged()
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	also := ""
	if f.during != nil {
		other, err := f.during.Inject(ctx, s)
		also = other.Details + "; "
		if err != nil {
			return e, fmt.Errorf("%s%w", also, err)
		}
		e.Effective = e.Effective && other.Effective
		e.Outage = max(e.Outage, other.Outage)
	}
	nodes.Pause(ctx, time.Until(e.At.Add(lasts)))
	sendsAfter, deletesAfter := s.Load.History().Acknowledged()
	seconds := time.Since(e.At).Seconds()
	met := f.w.network.Total().Sub(before)
	f.w.clear()
	now, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	e.Details = also + fmt.Sprintf("packets: %d lost, %d delayed, %d duplicated, %d reordered of %d; %.0f sends and deletes per second; leader %s, then %s",
		met.Lost+met.Overflowed, met.Late, met.Doubled, met.Overtaken, met.Packets,
		float64(sendsAfter+deletesAfter-sends-deletes)/seconds, leader.Name, now.Name)
	e.Effective = e.Effective && f.affected(met) >= minBadPackets
	return e, f.w.heal(ctx, s)
}
