package cluster

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// startAtLevel starts the nodes of an empty test cluster, as if they had just been upgraded.
func (c *virtualCluster) startAtLevel(dir string, nodes int, level uint32) {
	c.nodes = []*testNode{{dir: filepath.Join(dir, name(0))}}
	first := c.open(0)
	command, err := first.firstCommand(BootstrapOptions{JoinToken: c.token, AdminName: "admin"})
	if err != nil {
		c.t.Fatal(err)
	}
	command.Cluster.Level = level
	if err := errors.Join(WriteFile(filepath.Join(c.nodes[0].dir, bootstrapFile), encode(command)), first.becomeMember(command.Cluster.Id), first.Start()); err != nil {
		c.t.Fatal(err)
	}
	c.elect(first)
	eventually(c.t, "the cluster", func() bool { return len(first.Ready()) == 0 })
	for i := 1; i < nodes; i++ {
		c.nodes = append(c.nodes, &testNode{dir: filepath.Join(dir, name(i))})
		c.start(i)
	}
}

func TestLaggingFollowerKnowsTheLevel(t *testing.T) {
	t.Parallel()
	const level = fsm.StandbyLevel // a join asks the leader only below this level
	for way, hasRisen := range map[string]func(testing.TB, *testNode) bool{
		"ClusterNow": func(t testing.TB, n *testNode) bool { return n.ClusterNow(t.Context()).Level == level },
		"HasLevel":   func(_ testing.TB, n *testNode) bool { return n.HasLevel(level) },
		"join": func(t testing.TB, n *testNode) bool {
			return n.admitRemote(t.Context(), nil, nil, &clusterpb.JoinRequest{}).Level == level
		},
	} {
		t.Run(way, func(t *testing.T) {
			disk, dir := &slowStore{}, t.TempDir()
			virtual(t, "wal", 0, func(c *Config) {
				if c.NodeName == name(2) {
					c.wrapLog = func(s logstore.Store) logstore.Store {
						disk.Store = s
						return disk
					}
				}
			}, func(c *virtualCluster) {
				c.startAtLevel(dir, 3, level-1)
				c.lead(0)
				time.Sleep(2 * time.Second)
				follower := c.nodes[2]
				if hasRisen(c.t, follower) {
					c.t.Fatal("the follower reports a level that the cluster does not have")
				}
				defer disk.hold()(nil)
				raise := &fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level}}}
				if err := c.nodes[0].replica.Load().Leadership().Record(raise); err != nil {
					c.t.Fatal(err)
				}
				if !hasRisen(c.t, follower) {
					c.t.Error("the follower reports the old level")
				}
				if follower.FSM().Level() == level {
					c.t.Error("the follower does not lag")
				}
			})
		})
	}
}

func TestJoiningNodeKnowsTheLevelBeforeItHasAState(t *testing.T) {
	t.Parallel()
	disk, dir := &slowStore{}, t.TempDir()
	virtual(t, "wal", 1, func(c *Config) {
		if c.NodeName == name(1) {
			c.wrapLog = func(s logstore.Store) logstore.Store {
				disk.Store = s
				return disk
			}
		}
	}, func(c *virtualCluster) {
		defer disk.hold()(nil)
		c.nodes = append(c.nodes, &testNode{dir: dir})
		joiner := c.open(1)
		if err := joiner.Join(c.t.Context(), []string{address(0)}, c.token); err != nil {
			c.t.Fatal(err)
		}
		if level := joiner.Level(); level != fsm.MaxLevel {
			c.t.Errorf("the joining node takes the level for %d", level)
		}
		time.Sleep(time.Second) // until its first log write hangs
		if !joiner.Contact().Stateless || c.nodes[0].Contact().Stateless {
			c.t.Error("only the joining node should lack a state")
		}
	})
}
