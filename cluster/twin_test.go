package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// runCopy starts a node at another address, and returns why it has stopped within ten seconds.
func (c *virtualCluster) runCopy(dir string, canReachOriginal bool) (reason string) {
	c.nodes = append(c.nodes, &testNode{dir: dir})
	config := c.config(3)
	c.nodes = c.nodes[:3]
	c.network.hold(address(3), address(1), !canReachOriginal)
	exits := make(chan string, 100)
	config.Exit = func(_ int, reason string) { exits <- reason }
	n := New(config)
	defer n.Close()
	_, err := n.Open()
	if err == nil {
		c.mu.Lock()
		c.resolve[address(3)] = n.ClusterAddr().String()
		c.mu.Unlock()
		err = n.Start()
	}
	if err != nil {
		return err.Error()
	}
	select {
	case reason = <-exits:
	case <-time.After(10 * time.Second):
		reason = strings.Join(n.Ready(), ", ")
	}
	return reason
}

func TestCopyOfARunningNodeStops(t *testing.T) {
	t.Parallel()
	for _, canReachOriginal := range []bool{true, false} {
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			c.lead(0)
			dir, id := filepath.Join(c.t.TempDir(), "copy"), c.nodes[1].ID()
			c.stop(1)
			if err := os.CopyFS(dir, os.DirFS(c.nodes[1].dir)); err != nil {
				c.t.Fatal(err)
			}
			c.start(1)
			c.leader()
			for _, when := range []string{"beside the original", "while the original restarts"} {
				if reason := c.runCopy(dir, canReachOriginal); !strings.Contains(reason, "fastqueue restore") {
					c.t.Fatalf("%s, the copy says %q", when, reason)
				}
				if at, _ := c.nodes[0].address(id); at != address(1) {
					c.t.Errorf("%s, the leader expects n1 at %s", when, at)
				}
				c.stop(1)
			}

			// The original is gone for good, so the directory has moved.
			if err := os.Remove(filepath.Join(dir, "is-copy")); err != nil {
				c.t.Fatal(err)
			}
			if reason := c.runCopy(dir, canReachOriginal); reason != "" {
				c.t.Errorf("the moved node says %q", reason)
			}
		})
	}
}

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
