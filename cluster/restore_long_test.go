//go:build long

package cluster

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// restored starts a cluster of one node from a backup.
func (c *testCluster) restored(open OpenBackup) *testCluster {
	c.t.Helper()
	r := &testCluster{t: c.t, logStore: c.logStore, connect: c.connect, token: transport.NewJoinToken(), resolve: map[string]string{}, log: c.log}
	base := c.t.TempDir()
	c.t.Cleanup(func() {
		for i := range r.nodes {
			r.stop(i)
		}
	})
	for i := range 2 {
		r.nodes = append(r.nodes, &testNode{dir: filepath.Join(base, name(i))})
	}
	if _, err := Restore(open, r.restoreOptions(r.nodes[0].dir)); err != nil {
		c.t.Fatal(err)
	}
	r.start(0)
	r.elect(r.nodes[0].Node)
	return r
}

func TestBackupsIncludeConfirmedWrites(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "wal", 3, nil)
	c.createQueue(0, "q")
	for round := range 20 {
		c.send(round%3, "q", "job")
		found, err := CheckBackup(openBytes(c.backup((round+1)%3)), 0, hclog.NewNullLogger())
		if err != nil || found.Ready != uint64(round+1) {
			t.Fatalf("after %d messages, the backup has %+v, %v", round+1, found.Contents, err)
		}
	}
}

// TestRestoredClusters loses two of three nodes and restores the cluster from each node, and from a
// backup. Then another node joins.
func TestRestoredClusters(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 3, nil)
		c.createQueue(0, "q")
		var sent []string
		for i := range 30 {
			sent = append(sent, fmt.Sprint(i))
			c.send(i%3, "q", sent[i])
		}
		sources := map[string]OpenBackup{"backup": openBytes(c.backup(1))}
		clusterID := c.nodes[0].clusterID()
		eventually(t, "all nodes to write the last message", func() bool {
			last := c.nodes[c.leader()].replica.Load().LastIndex()
			return !slices.ContainsFunc(c.nodes, func(n *testNode) bool { return n.replica.Load().WrittenIndex() < last })
		})
		for i, n := range c.nodes {
			c.stop(i)
			sources[name(i)] = func(work string) (io.ReadCloser, error) {
				s, err := ReadStoppedNode(n.dir)
				if err != nil {
					return nil, err
				}
				return s.Backup(work, "test", hclog.NewNullLogger())
			}
		}
		before := filesIn(t, c.nodes[0].dir)
		for source, open := range sources {
			r := c.restored(open)
			if r.nodes[0].clusterID() == clusterID {
				t.Errorf("%s: the restored cluster has the ID of the old one", source)
			}
			r.start(1)
			if got := r.receive(1, "q", 100, 0); !slices.Equal(got, sent) {
				t.Errorf("%s: received %q, want %q", source, got, sent)
			}
			r.stop(0)
			r.stop(1)
		}
		if after := filesIn(t, c.nodes[0].dir); after != before {
			t.Errorf("the directory of a stopped node has changed from\n%s to\n%s", before, after)
		}
	})
}
