package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// configOfCopy returns the configuration of a node at a fourth address.
func (c *virtualCluster) configOfCopy(dir string) Config {
	c.nodes = append(c.nodes, &testNode{dir: dir})
	defer func() { c.nodes = c.nodes[:3] }()
	return c.config(3)
}

func (c *virtualCluster) startCopy(n *Node) error {
	if _, err := n.Open(); err != nil {
		return err
	}
	c.mu.Lock()
	c.resolve[address(3)] = n.ClusterAddr().String()
	c.mu.Unlock()
	return n.Start()
}

// runCopy starts a node at another address, and returns why it has stopped within ten seconds.
func (c *virtualCluster) runCopy(dir string, canReachOriginal bool) (reason string) {
	config := c.configOfCopy(dir)
	c.network.hold(address(3), address(1), !canReachOriginal)
	exits := make(chan string, 100)
	config.Exit = func(_ int, reason string) { exits <- reason }
	n := New(config)
	defer n.Close()
	if err := c.startCopy(n); err != nil {
		return err.Error()
	}
	select {
	case reason = <-exits:
	case <-time.After(10 * time.Second):
		reason = strings.Join(n.Ready(), ", ")
	}
	return reason
}

// A member can miss one probe, so it also asks itself whether the original still responds.
func TestCopyStopsWhenItsOriginalIsReachableAgain(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.lead(0)
		time.Sleep(time.Second)
		dir := filepath.Join(c.t.TempDir(), "copy") // its state was never flushed
		if err := os.CopyFS(dir, os.DirFS(c.nodes[1].dir)); err != nil {
			c.t.Fatal(err)
		}
		c.mu.Lock()
		original := c.resolve[address(1)]
		delete(c.resolve, address(1))
		c.mu.Unlock()
		time.AfterFunc(4*time.Second, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.resolve[address(1)] = original
		})
		if reason := c.runCopy(dir, true); !strings.Contains(reason, "runs at "+address(1)) {
			c.t.Errorf("the copy says %q", reason)
		}
	})
}
