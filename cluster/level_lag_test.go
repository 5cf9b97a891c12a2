package cluster

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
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
