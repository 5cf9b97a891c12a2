package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/proxy"
)

// clientLink disturbs the connections between clients and one node. Writes continue through the
// other nodes.
type clientLink struct {
	kind
	w *testNetwork
	// leader selects the leader instead of a random node.
	leader bool
	// inject runs repeatedly during the fault. random stays the same.
	inject func(p *proxy.Proxy, random bool)
	// evidence describes the effect and reports whether it is large enough.
	evidence func(c proxy.Counters) (what string, enough bool)
}

const (
	minBrokenClients = 8        // connections
	minBrokenBytes   = 1 << 10  // bytes
	slowClientRate   = 32 << 10 // bytes per second
	linkPause        = 50 * time.Millisecond
)

func newClientLinks(w *testNetwork) (all []Fault) {
	for _, l := range []clientLink{
		{kind: kind{name: "lost-client-responses", description: "a node's responses to clients are lost, and connections hang or are reset"},
			inject: func(p *proxy.Proxy, even bool) { p.Set(proxy.Lost(even)) },
			evidence: func(c proxy.Counters) (string, bool) {
				return fmt.Sprintf("%d connections lost responses", c.Responses.Cut), c.Responses.Cut >= minBrokenClients
			}},
		{kind: kind{name: "half-open-clients", description: "clients' connections to the leader stay open, but transfer nothing"}, leader: true,
			inject: func(p *proxy.Proxy, _ bool) { p.Set(proxy.HalfOpen()) },
			evidence: func(c proxy.Counters) (string, bool) {
				held := c.Requests.Held + c.Responses.Held
				return fmt.Sprintf("%d bytes held back", held), held >= minBrokenBytes
			}},
		{kind: kind{name: "slow-clients", description: "a node and its clients exchange only 32 KiB/s"},
			inject: func(p *proxy.Proxy, _ bool) { p.Set(proxy.Slow(slowClientRate)) },
			evidence: func(c proxy.Counters) (string, bool) {
				late := c.Requests.Delayed + c.Responses.Delayed
				return fmt.Sprintf("%d bytes delayed", late), late >= minBrokenBytes
			}},
		{kind: kind{name: "reset-clients", description: "the leader resets all client connections and accepts no new ones"}, leader: true,
			inject: func(p *proxy.Proxy, _ bool) {
				p.Refuse(true)
				p.Cut()
			},
			evidence: func(c proxy.Counters) (string, bool) {
				return fmt.Sprintf("%d connections reset, %d rejected", c.Reset, c.Refused), c.Reset+c.Refused >= minBrokenClients
			}},
	} {
		l.w, l.maxOutage = w, defaultMaxOutage
		all = append(all, l)
	}
	return all
}

func (f clientLink) Prepare(_ context.Context, s *Scene) (func() error, error) {
	return f.w.prepare(s, false)
}

// Inject implements Fault.
func (f clientLink) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n := s.Cluster.Nodes[s.Random.IntN(len(s.Cluster.Nodes))]
	even, lasts := s.Random.IntN(2) == 0, s.Duration(2*time.Second, 10*time.Second)
	if f.leader {
		leader, err := s.Cluster.WaitLeader(ctx)
		if err != nil {
			return Evidence{}, err
		}
		n = leader
	}
	p := f.w.proxy(n)
	before := p.Counters()
	defer f.w.clear()
	e, err := s.inject(ctx, func() error {
		f.inject(p, even)
		return nil
	})
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	for time.Since(e.At) < lasts && ctx.Err() == nil {
		nodes.Pause(ctx, linkPause)
		f.inject(p, even)
	}
	what, enough := f.evidence(p.Counters().Sub(before))
	e.Details = what + " at " + n.Name
	e.Effective = e.Effective && enough
	return e, f.w.heal(ctx, s)
}
