package fault

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The failure tolerance is the number of nodes that the cluster says it can lose. A fault that lasts
// takes the cluster at its word with testTolerance, and calls awaitFullTolerance after the repair.
// So each injection has seen both answers.

const (
	// noticeTime is how long a status may take to notice a fault.
	noticeTime = 6 * time.Second
	// watchTime is how long the nodes are asked after that, to catch an answer that comes and goes.
	watchTime  = 3 * time.Second
	watchPause = 200 * time.Millisecond

	toleranceMetric = "fastqueue_failure_tolerance"
)

var toleranceSentence = regexp.MustCompile(`You can lose (\d+) node`)

// claim is a failure tolerance that a node has reported.
type claim struct {
	tolerance int
	source    string // who said it, and in which words
}

// fullTolerance returns how many nodes a healthy cluster can lose.
func fullTolerance(c *nodes.Cluster) int { return (len(c.Nodes) - 1) / 2 }

// askTolerance returns what the status and the metric of a node say. After an error, it returns
// the one that it got.
func askTolerance(ctx context.Context, n *nodes.Node) (claims []claim, err error) {
	view, statusErr := n.View(ctx)
	if statusErr == nil {
		c := claim{source: fmt.Sprintf("the status of %s says %q", n.Name, view.Summary)}
		if found := toleranceSentence.FindStringSubmatch(view.Summary); found != nil {
			c.tolerance, statusErr = strconv.Atoi(found[1])
		}
		claims = append(claims, c)
	}
	value, metricErr := metric(n, toleranceMetric)
	if metricErr == nil {
		source := fmt.Sprintf("%s of %s is %v", toleranceMetric, n.Name, value)
		claims = append(claims, claim{int(value), source})
	}
	return claims, errors.Join(statusErr, metricErr)
}

// awaitFullTolerance waits until the status and the metric of each node say that the cluster is
// as tolerant as it can be.
func awaitFullTolerance(ctx context.Context, s *Scene) error {
	want := fullTolerance(s.Cluster)
	what := fmt.Sprintf("all nodes report a failure tolerance of %d", want)
	return nodes.Until(ctx, nodes.CatchUpTimeout, what, func() error {
		for _, n := range s.Cluster.Nodes {
			claims, err := askTolerance(ctx, n)
			for _, c := range claims {
				if c.tolerance != want {
					err = errors.New(c.source)
				}
			}
			if err != nil {
				nodes.Pause(ctx, watchPause)
				return err
			}
		}
		return nil
	})
}

// highestClaim asks the running nodes until one says that a node can be lost, or for watchTime.
func highestClaim(ctx context.Context, s *Scene) (highest claim, err error) {
	hasAnswer := false // one node has given both its status and its metric
	for began := time.Now(); time.Since(began) < watchTime; nodes.Pause(ctx, watchPause) {
		for _, n := range s.Cluster.Nodes {
			if !n.Running() {
				continue
			}
			var claims []claim
			claims, err = askTolerance(ctx, n)
			hasAnswer = hasAnswer || err == nil
			for _, c := range claims {
				if c.tolerance > highest.tolerance {
					highest = c
				}
			}
			if highest.tolerance > 0 {
				return highest, nil
			}
		}
	}
	if !hasAnswer {
		return highest, fmt.Errorf("no node has reported its failure tolerance: %w", err)
	}
	return highest, nil
}

// loseAllowed kills as many nodes as any node says can be lost, requires writes, and starts them
// again. It returns their number. vital begins with the node whose loss would hurt most.
func loseAllowed(ctx context.Context, s *Scene, e *Evidence, vital []*nodes.Node) (int, error) {
	c, err := highestClaim(ctx, s)
	if err != nil || c.tolerance == 0 {
		return 0, err
	}
	lost := vital[:min(c.tolerance, len(vital))]
	for _, n := range lost {
		if err := n.Kill(); err != nil {
			return 0, err
		}
	}
	killed := time.Now()
	if err := s.outageFrom(ctx, e, defaultMaxOutage, killed, killed); err != nil {
		return 0, fmt.Errorf("%s, but after the loss of %s: %w", c.source, lost[0].Name, err)
	}
	s.Logf("%s, and writes continued without %s", c.source, lost[0].Name)
	return len(lost), startAll(lost)
}

// testTolerance calls loseAllowed when the status has had the time to notice a fault that began at
// since. If the cluster can really lose as many nodes as without the fault, that has had no effect.
func testTolerance(
	ctx context.Context, s *Scene, e *Evidence, since time.Time, vital []*nodes.Node,
) error {
	nodes.Pause(ctx, time.Until(since.Add(noticeTime)))
	lost, err := loseAllowed(ctx, s, e, vital)
	e.Effective = e.Effective && (lost == 0 || lost < fullTolerance(s.Cluster))
	return err
}

// followersFirst returns the nodes that a fault of one follower leaves intact. The leader comes
// last, because a new leader could mend a fault between the two.
func followersFirst(c *nodes.Cluster, leader, impaired *nodes.Node) (intact []*nodes.Node) {
	for _, n := range c.Others(leader) {
		if n != impaired {
			intact = append(intact, n)
		}
	}
	return append(intact, leader)
}

// leaderFirst returns all nodes, beginning with the leader.
func leaderFirst(c *nodes.Cluster, leader *nodes.Node) []*nodes.Node {
	return append([]*nodes.Node{leader}, c.Others(leader)...)
}

// killAllowed takes a healthy cluster at its word.
type killAllowed struct{ kind }

func newKillAllowed() Fault {
	const about = "the status must say that nodes can be lost, and that many are killed, beginning with the leader"
	return killAllowed{kind{name: "kill-allowed", description: about}}
}

// Inject implements Fault.
func (killAllowed) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	if err := awaitFullTolerance(ctx, s); err != nil {
		return Evidence{}, err
	}
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, func() error { return nil })
	if err != nil {
		return e, err
	}
	lost, err := loseAllowed(ctx, s, &e, leaderFirst(s.Cluster, leader))
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("killed %d of %d nodes, as the status allowed", lost, len(s.Cluster.Nodes))
	e.Effective = e.Effective && lost > 0
	return e, waitAllReady(ctx, s.Cluster.Nodes)
}
