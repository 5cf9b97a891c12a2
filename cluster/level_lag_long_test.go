//go:build long

package cluster

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestLaggingFollowerKnowsTheLevel(t *testing.T) {
	t.Parallel()
	const level = fsm.MaxLevel
	for way, hasRisen := range map[string]func(testing.TB, *testNode) bool{
		"ClusterNow": func(t testing.TB, n *testNode) bool { return n.ClusterNow(t.Context()).Level == level },
		"HasLevel":   func(_ testing.TB, n *testNode) bool { return n.HasLevel(level) },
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

func (c *virtualCluster) raiseLevelTo(level uint32) {
	raise := &fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level}}}
	if err := c.nodes[c.leader()].replica.Load().Leadership().Record(raise); err != nil {
		c.t.Fatal(err)
	}
}

// withStallingDisk runs three nodes at MinLevel. Node 0 leads, and node 2 has the disk.
func withStallingDisk(t *testing.T, test func(*virtualCluster, *slowStore)) {
	disk, dir := &slowStore{}, t.TempDir()
	virtual(t, "wal", 0, func(c *Config) {
		c.Heartbeat = 3 * time.Second // a follower stays ready while a question to the leader fails
		if c.NodeName == name(2) {
			c.wrapLog = func(s logstore.Store) logstore.Store {
				disk.Store = s
				return disk
			}
		}
	}, func(c *virtualCluster) {
		c.startAtLevel(dir, 3, fsm.MinLevel)
		c.lead(0)
		time.Sleep(2 * time.Second)
		test(c, disk)
	})
}

// Every idle worker has a long poll that is older than the end of an upgrade.
func TestLongPollTellsTheLevelOfItsDelivery(t *testing.T) {
	t.Parallel()
	for name, via := range map[string]int{"leader": 0, "follower": 1, "lagging follower": 2} {
		t.Run(name, func(t *testing.T) {
			withStallingDisk(t, func(c *virtualCluster, disk *slowStore) {
				c.createQueueWithLease("q", 30)
				poll := func() <-chan *fsmpb.ReceiveResult {
					command, done := receiveCommand("q", 1), make(chan *fsmpb.ReceiveResult, 1)
					command.GetReceiveMessage().Tries, command.GetReceiveMessage().Rollbacks = true, true
					go func() {
						result, err := c.nodes[via].Receive(c.t.Context(), command, 20*time.Second)
						if err != nil {
							c.t.Error(err)
						}
						done <- result.GetReceive()
					}()
					time.Sleep(1500 * time.Millisecond)
					return done
				}
				before := poll()
				c.send(0, "q", "before")
				if got := <-before; len(got.GetDeliveries()) != 1 || got.Level != fsm.MinLevel {
					c.t.Errorf("below the level: %v", got)
				}

				across := poll()
				defer disk.hold()(nil)
				c.raiseLevelTo(fsm.MaxLevel)
				c.send(0, "q", "after")
				if got := <-across; len(got.GetDeliveries()) != 1 || got.Level != fsm.MaxLevel {
					c.t.Errorf("want the new level, got %v", got)
				}
			})
		})
	}
}
