package nodes

import (
	"context"
	"fmt"
)

// WaitLeader waits until a majority of the nodes names the same running node as leader.
func (c *Cluster) WaitLeader(ctx context.Context) (leader *Node, err error) {
	err = Until(ctx, Timeout, "leader", func() error {
		votes := map[string]int{}
		for _, n := range c.Nodes {
			if v, err := n.View(ctx); err == nil {
				votes[v.Leader]++
			}
		}
		for _, n := range c.Nodes {
			if n.Running() && votes[n.Name] > len(c.Nodes)/2 {
				leader = n
				return nil
			}
		}
		return fmt.Errorf("running nodes name these leaders: %v", votes)
	})
	return leader, err
}

// WaitVoters waits until every running node reports exactly n members, all of them voters.
func (c *Cluster) WaitVoters(ctx context.Context, n int) error {
	return Until(ctx, Timeout, fmt.Sprintf("%d voters", n), func() error {
		for _, node := range c.Nodes {
			if !node.Running() {
				continue
			}
			v, err := node.View(ctx)
			if err != nil {
				return err
			}
			voters := 0
			for _, m := range v.Members {
				if m.Voter {
					voters++
				}
			}
			if voters != n || len(v.Members) != n {
				return fmt.Errorf("%s reports %d voters and %d members", node.Name, voters, len(v.Members))
			}
		}
		return nil
	})
}
