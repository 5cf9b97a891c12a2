//go:build long

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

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

// The process that has taken part in the cluster last may have writes that the other one lacks.
func TestMovedNodeOutlastsItsFormerDirectory(t *testing.T) {
	t.Parallel()
	for _, former := range []string{"starts again", "was frozen"} {
		exits := make(chan string, 100)
		virtual(t, "bolt", 3, func(c *Config) {
			at := c.AdvertiseCluster
			c.Exit = func(int, string) { exits <- at }
		}, func(c *virtualCluster) {
			c.lead(0)
			time.Sleep(time.Second)
			dir := filepath.Join(c.t.TempDir(), "moved")
			if err := os.CopyFS(dir, os.DirFS(c.nodes[1].dir)); err != nil {
				c.t.Fatal(err)
			}
			freeze := func(isFrozen bool) {
				for _, other := range []int{0, 2, 3} {
					c.network.hold(address(1), address(other), isFrozen)
				}
			}
			if former == "was frozen" {
				freeze(true)
			} else {
				c.stop(1)
			}
			moved := New(c.configOfCopy(dir))
			defer moved.Close()
			if err := c.startCopy(moved); err != nil {
				c.t.Fatal(err)
			}
			eventually(c.t, "both members have accepted the moved node", func() bool {
				first, _ := c.nodes[0].address(moved.ID())
				second, _ := c.nodes[2].address(moved.ID())
				return first == address(3) && second == address(3)
			})
			freeze(false)
			if former == "starts again" {
				if err := c.open(1).Start(); err != nil {
					c.t.Fatal(err)
				}
			}
			time.Sleep(10 * time.Second)
			if len(exits) == 0 {
				c.t.Errorf("both processes run, after the former one %s", former)
			}
			for len(exits) > 0 {
				if <-exits != address(1) {
					c.t.Fatalf("the moved node exits, after the former one %s", former)
				}
			}
			if at, _ := c.nodes[0].address(moved.ID()); at != address(3) {
				c.t.Errorf("the leader expects n1 at %s, after the former one %s", at, former)
			}
		})
	}
}
