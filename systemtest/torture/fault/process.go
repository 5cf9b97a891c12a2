package fault

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// killLeader sends SIGKILL to the leader.
type killLeader struct{ kind }

func newKillLeader() Fault {
	return killLeader{kind{name: "kill-leader", description: "the leader is killed and later restarted", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f killLeader) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	return s.killLeader(ctx, f.maxOutage)
}

// killLeader kills the leader, waits until writes succeed under a new leader, and restarts the
// node.
func (s *Scene) killLeader(ctx context.Context, bound time.Duration) (Evidence, error) {
	var leader *nodes.Node
	e, err := s.inject(ctx, func() (err error) {
		if leader, err = s.Cluster.WaitLeader(ctx); err == nil { // the current leader
			err = leader.Kill()
		}
		return err
	})
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, bound); err != nil {
		return e, err
	}
	next, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("killed %s with %d requests in flight; new leader %s", leader.Name, e.InFlight, next.Name)
	e.Effective = e.Effective && next != leader
	return e, s.restart(ctx, leader)
}

// killFollower sends SIGKILL to a follower.
type killFollower struct{ kind }

func newKillFollower() Fault {
	return killFollower{kind{name: "kill-follower", description: "a follower is killed; requests to the other nodes must not fail", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f killFollower) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	before := s.Load.FailedExcept(n)
	e, err := s.inject(ctx, n.Kill)
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("killed %s with %d requests in flight", n.Name, e.InFlight)
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	if err := s.restart(ctx, n); err != nil {
		return e, err
	}
	var failed []string
	for kind, count := range s.Load.FailedExcept(n) {
		if count > before[kind] {
			failed = append(failed, fmt.Sprint(count-before[kind], " ", kind))
		}
	}
	if slices.Sort(failed); len(failed) > 0 {
		return e, fmt.Errorf("requests to the other nodes failed, although the leader was running: %s", strings.Join(failed, ", "))
	}
	return e, nil
}

// killAll sends SIGKILL to all nodes.
type killAll struct{ kind }

func newKillAll() Fault {
	return killAll{kind{name: "kill-all", description: "all nodes are killed at the same time and restarted", maxOutage: 2 * defaultMaxOutage}}
}

// Inject implements Fault.
func (f killAll) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	all := s.Cluster.Nodes
	e, err := s.inject(ctx, func() error {
		for _, n := range all {
			if err := n.Signal(syscall.SIGKILL); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return e, err
	}
	for _, n := range all {
		if _, err := n.Process().Wait(ctx); err != nil {
			return e, err
		}
	}
	e.Details = fmt.Sprintf("killed %d nodes with %d requests in flight", len(all), e.InFlight)
	if err := s.restart(ctx, all...); err != nil {
		return e, err
	}
	return e, s.outage(ctx, &e, f.maxOutage)
}

// pause stops the process of one node with SIGSTOP for some time. If another leader was elected,
// the old one must not respond as leader when it resumes.
type pause struct {
	kind
	leader bool
}

func newPauseLeader() Fault {
	return pause{kind{name: "pause-leader", description: "the leader is paused for 1 to 30 seconds", maxOutage: defaultMaxOutage}, true}
}

func newPauseFollower() Fault {
	return pause{kind{name: "pause-follower", description: "a follower is paused for 1 to 30 seconds", maxOutage: defaultMaxOutage}, false}
}

// Inject implements Fault.
func (f pause) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	length := s.Duration(time.Second, 30*time.Second)
	if s.Short { // long enough for an election
		length = 3 * time.Second
	}
	var n *nodes.Node
	e, err := s.inject(ctx, func() (err error) {
		if n, err = s.victim(ctx, f.leader); err == nil { // the current leader
			err = n.Pause()
		}
		return err
	})
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("paused %s for %s with %d requests in flight", n.Name, length.Round(time.Millisecond), e.InFlight)
	outage := s.outage(ctx, &e, f.maxOutage)
	nodes.Pause(ctx, length-time.Since(e.At))
	if f.leader {
		next, err := s.Cluster.WaitLeader(ctx)
		e.Effective = e.Effective && err == nil && next != n
	}
	if err := n.Resume(); err != nil {
		return e, err
	}
	if outage != nil {
		return e, outage
	}
	return e, n.WaitReady(ctx)
}

// rollingRestart restarts all nodes with SIGTERM, one after the other.
type rollingRestart struct {
	kind
	upgrade bool // the nodes change between the binary of the cluster and Scene.NextBinary
}

func newRollingRestart() Fault {
	return rollingRestart{kind{name: "rolling-restart", description: "all nodes are restarted with SIGTERM, one after the other", maxOutage: defaultMaxOutage}, false}
}

func newUpgrade() Fault {
	return rollingRestart{kind{name: "upgrade", description: "all nodes change to the version of --next-binary, one after the other, and back the next time", maxOutage: defaultMaxOutage}, true}
}

// Inject implements Fault. The outage is the longest one of all restarts.
func (f rollingRestart) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	return f.restartSome(ctx, s, func(all []*nodes.Node) []*nodes.Node { return all })
}

// restartSome restarts the nodes that choose returns.
func (f rollingRestart) restartSome(ctx context.Context, s *Scene, choose func([]*nodes.Node) []*nodes.Node) (Evidence, error) {
	e, err := s.inject(ctx, func() error { return nil })
	if err != nil {
		return e, err
	}
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return e, err
	}
	order := append(s.Cluster.Others(leader), leader) // the leader then has connections to processes that have ended
	if f.upgrade {
		s.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	order = choose(order)
	for _, n := range order {
		logged := len(n.Process().Output())
		if err := n.Terminate(); err != nil {
			return e, err
		}
		code, err := n.Process().Wait(ctx)
		if err != nil {
			return e, err
		}
		if code != 0 {
			return e, fmt.Errorf("%s exited with code %d after SIGTERM", n.Name, code)
		}
		if err := checkHandover(n, n.Process().Output()[logged:]); err != nil {
			return e, err
		}
		ended := time.Now()
		if err := s.outageFrom(ctx, &e, f.maxOutage, ended, ended); err != nil {
			return e, err
		}
		switch {
		case !f.upgrade:
		case n.Binary == "":
			n.Binary = s.NextBinary
		default:
			n.Binary = ""
		}
		if err := s.restart(ctx, n); err != nil {
			return e, err
		}
	}
	e.Details = fmt.Sprintf("restarted %d nodes with %d requests in flight", len(order), e.InFlight)
	return e, nil
}

// checkHandover fails if a node has stopped as the leader, so that the others needed an election. log
// is its output after SIGTERM.
func checkHandover(n *nodes.Node, log string) error {
	for line := range strings.Lines(log) {
		if strings.Contains(line, "leadership transfer failed") || strings.Contains(line, "the leadership stays here") {
			return fmt.Errorf("%s has stopped without a handover: %s", n.Name, line)
		}
	}
	return nil
}
