package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// clocks lets a test change the clocks of nodes.
type clocks struct{ of map[*nodes.Node]string } // path of each node's clock file

// Prepare implements Preparer for all clock faults.
func (c *clocks) Prepare(_ context.Context, s *Scene) (release func() error, err error) {
	if c.of != nil {
		return nil, nil
	}
	c.of = map[*nodes.Node]string{}
	for _, n := range s.Cluster.Nodes {
		path, err := filepath.Abs(filepath.Join(s.Cluster.Dir, n.Name+".clock"))
		if err != nil {
			return nil, err
		}
		c.of[n] = path
		n.Env = append(n.Env, clock.Variable+"="+path)
	}
	return nil, nil
}

// victim returns a random node with such a clock.
func (c *clocks) victim(s *Scene) *nodes.Node {
	var able []*nodes.Node
	for _, n := range s.Cluster.Nodes {
		if c.of[n] != "" {
			able = append(able, n)
		}
	}
	return able[s.Random.IntN(len(able))]
}

// clockFault changes the clock of one node and forces a leader election, so that the next leader
// may have the wrong clock. Then it corrects the clock.
type clockFault struct {
	kind
	*clocks
	wrong     func(random *rand.Rand) clock.Setting // without Since
	minOffset time.Duration                         // that another node must report
}

// clockFaults returns all clock faults, which share the clocks.
func clockFaults() []Fault {
	c := &clocks{}
	of := func(name, about string) kind {
		return kind{name: name, description: about, needs: Needs{Build: []string{"faultclock"}}, maxOutage: defaultMaxOutage}
	}
	return []Fault{
		clockFault{of("clock-jump", "the clock of one node is up to an hour wrong, and the leader changes"), c, jumped, 9 * time.Second},
		clockFault{of("clock-skew", "the clock of one node runs at 0.5 to 2 times its speed, and the leader changes"), c, skewed, time.Second},
	}
}

func jumped(random *rand.Rand) clock.Setting {
	by := []time.Duration{10 * time.Second, time.Minute, time.Hour}[random.IntN(3)]
	if random.IntN(2) == 0 {
		by = -by
	}
	return clock.Setting{Offset: by, Speed: 1}
}

func skewed(random *rand.Rand) clock.Setting {
	return clock.Setting{Speed: []float64{0.5, 0.75, 1.5, 2}[random.IntN(4)]}
}

// Inject implements Fault.
func (f clockFault) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, wrong := f.victim(s), f.wrong(s.Random)
	kill, length := s.Random.IntN(2) == 0, s.Duration(4*time.Second, 12*time.Second)
	e, err := s.inject(ctx, func() error {
		wrong.Since = time.Now()
		return clock.Write(f.of[n], wrong)
	})
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	seen, err := f.waitClockOffset(ctx, s, n, func(off time.Duration) bool { return off.Abs() >= f.minOffset })
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("the clock of %s runs at %g times its speed and is %s ahead, as seen by another node", n.Name, wrong.Speed, seen)
	ended, err := endTerm(ctx, s, kill)
	if err != nil {
		return e, err
	}
	e.Details += "; " + ended
	nodes.Pause(ctx, time.Until(e.At.Add(length)))
	if err := clock.Write(f.of[n], clock.Right()); err != nil {
		return e, err
	}
	if _, err := f.waitClockOffset(ctx, s, n, func(off time.Duration) bool { return off.Abs() < f.minOffset }); err != nil {
		return e, err
	}
	return e, s.Load.WaitWriteWithin(ctx, f.maxOutage, time.Now())
}

// waitClockOffset waits until another node reports an acceptable offset for the clock of n.
func (f clockFault) waitClockOffset(ctx context.Context, s *Scene, n *nodes.Node, pass func(time.Duration) bool) (off time.Duration, err error) {
	others := s.Cluster.Others(n)
	witness := others[s.Random.IntN(len(others))]
	err = nodes.Until(ctx, nodes.Timeout, witness.Name+" sees the clock of "+n.Name, func() error {
		view, err := witness.View(ctx)
		if err != nil {
			return err
		}
		for _, m := range view.Members {
			off = time.Duration(m.ClockDifferenceMs) * time.Millisecond
			if m.Name == n.Name && m.Up && pass(off) {
				return nil
			}
		}
		return fmt.Errorf("the reported offset is %s", off)
	})
	return off, err
}

// endTerm forces an election, by killing the leader or by a transfer.
func endTerm(ctx context.Context, s *Scene, kill bool) (what string, err error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return "", err
	}
	if !kill {
		err := nodes.Until(ctx, nodes.Timeout, "another leader", func() error {
			to, err := admin.New(leader.API()).TransferLeadership(ctx, "")
			if err == nil && to == leader.Name {
				err = fmt.Errorf("%s is still the leader", to)
			}
			return err
		})
		return "the leadership of " + leader.Name + " was transferred", err
	}
	at := time.Now()
	if err := leader.Signal(syscall.SIGKILL); err != nil {
		return "", err
	}
	if _, err := leader.Process().Wait(ctx); err != nil {
		return "", err
	}
	if err := s.Load.WaitWriteWithin(ctx, defaultMaxOutage, at); err != nil {
		return "", err
	}
	return "the leader " + leader.Name + " was killed", s.restart(ctx, leader)
}
