package fault

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// handoverLine is the log message of a leader that lets a better node lead.
const handoverLine = "transferring leadership because"

// leaderWithoutBackoff returns a leader that may hand over immediately. A process that has handed
// over waits for minutes before it does so again (cluster/handover.go), so it is restarted.
func (s *Scene) leaderWithoutBackoff(ctx context.Context) (*nodes.Node, error) {
	n, err := s.Cluster.WaitLeader(ctx)
	if err != nil || !strings.Contains(n.Process().Output(), handoverLine) {
		return n, err
	}
	if err := s.restartWith(ctx, n); err != nil {
		return nil, err
	}
	return n, s.lead(ctx, n)
}

// watchLeaders notes the leader of each new term until stop is called. An election without a winner
// also raises the term, and does not count.
func (s *Scene) watchLeaders(ctx context.Context) (stop func() (leaders []string)) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan []string)
	go func() {
		var leaders []string
		var term uint64
		for ; ctx.Err() == nil; nodes.Pause(ctx, 250*time.Millisecond) {
			for _, n := range s.Cluster.Nodes {
				if v, err := n.View(ctx); err == nil && v.Leader == n.Name && v.Term > term {
					term = v.Term
					leaders = append(leaders, fmt.Sprintf("%s in term %d", n.Name, term))
				}
			}
		}
		result <- leaders
	}()
	return func() []string {
		cancel()
		return <-result
	}
}
