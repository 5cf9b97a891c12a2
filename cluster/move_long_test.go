//go:build long

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestMovedNodeEndsItsPredecessor(t *testing.T) {
	t.Parallel()
	for _, isRestarted := range []bool{false, true} {
		moveBesideAbsentMember(t, func(c *virtualCluster, exits *exitList, moved int) {
			c.crash(0) // only the moved node has the job now
			if isRestarted {
				time.Sleep(time.Second)
				c.stop(moved)
				c.start(moved)
			}
			c.network.heal(address(1))
			time.Sleep(3 * time.Second)
			exits.want(c.t, "after the predecessor has returned", 1)
			c.network.heal(address(2))
			time.Sleep(15 * time.Second)
			exits.want(c.t, "after the absent member has returned", 1)
			if got := c.receive(2, "q", 10, 0); !slices.Contains(got, "job") {
				c.t.Errorf("the queue has %q, want the confirmed job", got)
			}

			c.restart(0)
			time.Sleep(10 * time.Second)
			if _, err := os.Stat(filepath.Join(c.nodes[moved].dir, moveFile)); err == nil {
				c.t.Error("the node still looks for its predecessor, although all members know the move")
			}
		})
	}
}

// Copies of two directories have a quorum of their own while a firewall separates them from production.
func TestStagingCopiesNeverEndTheirOriginals(t *testing.T) {
	t.Parallel()
	exits := &exitList{}
	virtual(t, "bolt", 3, func(c *Config) {
		exits.watch(c)
		if c.AdvertiseCluster == address(3) || c.AdvertiseCluster == address(4) {
			c.Peers = []string{address(3), address(4)}
		}
	}, func(c *virtualCluster) {
		exits.network = c.network
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(time.Second)
		separate := func(isApart bool) {
			for original := range 3 {
				for _, copied := range []int{3, 4} {
					c.network.hold(address(original), address(copied), isApart)
					c.network.hold(address(copied), address(original), isApart)
				}
			}
		}
		separate(true)
		c.addCopy(0)
		c.sendUntilConfirmed(c.addCopy(1))
		c.stop(3) // the copies now know each other's addresses
		c.start(3)
		c.sendUntilConfirmed(3)
		time.Sleep(5 * time.Second)
		separate(false)
		time.Sleep(15 * time.Second)
		exits.want(c.t, "after the firewall has gone", 3, 4)
		if got := c.receive(2, "q", 10, 0); len(got) > 0 {
			c.t.Errorf("production has the jobs %q of staging", got)
		}
	})
}

// The node goes home, with the spare's directory or on its own, and confirms jobs there. Then the spare machine boots.
func TestNodeThatMovedBackOutlivesItsSpare(t *testing.T) {
	t.Parallel()
	for _, isCopiedHome := range []bool{true, false} {
		moveBesideAbsentMember(t, func(c *virtualCluster, exits *exitList, spare int) {
			time.Sleep(2 * time.Second)
			c.stop(spare)
			c.stop(1)
			if isCopiedHome {
				err := errors.Join(os.RemoveAll(c.nodes[1].dir), os.CopyFS(c.nodes[1].dir, os.DirFS(c.nodes[spare].dir)))
				if err != nil {
					c.t.Fatal(err)
				}
			}
			c.restart(1)
			time.Sleep(5 * time.Second) // an old directory must catch up first, or it could elect the absent member
			c.network.heal(address(2))
			time.Sleep(15 * time.Second) // all members know the address
			c.crash(2)
			c.sendUntilConfirmed(1)
			c.crash(0) // only the node at home has the second job now
			c.start(spare)
			time.Sleep(3 * time.Second)
			exits.want(c.t, "after the spare has booted", spare)
			c.restart(2)
			time.Sleep(15 * time.Second)
			if got := c.receive(2, "q", 10, 0); len(got) < 2 {
				c.t.Errorf("the queue has %q, want both confirmed jobs", got)
			}
		})
	}
}

// The stale directory starts while the current one is down, and a member takes it for the node.
func TestMemberCannotEndTheBetterLog(t *testing.T) {
	t.Parallel()
	moveBesideAbsentMember(t, func(c *virtualCluster, exits *exitList, moved int) {
		c.stop(1)
		c.network.heal(address(2))
		time.Sleep(15 * time.Second) // all members know the move
		c.sendUntilConfirmed(moved)
		c.stop(moved)
		c.crash(0)
		c.restart(1)
		c.nodes[1].replica.Load().Raft().Shutdown() // so it cannot catch up
		time.Sleep(5 * time.Second)
		if at, _ := c.nodes[2].address(c.nodes[1].ID()); at != address(1) {
			c.t.Fatalf("the member expects the node at %s", at)
		}
		c.start(moved)
		time.Sleep(10 * time.Second)
		exits.want(c.t, "after a member has preferred the stale directory", 1)
	})
}

// Copies of all directories accept each other, and their log grows longer than that of production.
func TestStagingClusterYieldsToProduction(t *testing.T) {
	t.Parallel()
	exits := &exitList{}
	virtual(t, "bolt", 3, func(c *Config) {
		exits.watch(c)
		if c.AdvertiseCluster >= address(3) {
			c.Peers = []string{address(3), address(4), address(5)}
		}
	}, func(c *virtualCluster) {
		exits.network = c.network
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(time.Second)
		separate := func(isApart bool) {
			for original := range 3 {
				for copied := 3; copied < 6; copied++ {
					c.cutLink(original, copied, isApart)
				}
			}
		}
		separate(true)
		for original := range 3 {
			c.addCopy(original)
		}
		time.Sleep(15 * time.Second)
		c.sendUntilConfirmed(3)
		c.stop(3) // the mark must outlast a restart
		c.start(3)
		c.crash(5)
		time.Sleep(5 * time.Second)
		separate(false)
		c.nodes[3].foundMemberAt(c.nodes[2].ID(), address(2)) // as with production's address in --peers
		time.Sleep(10 * time.Second)
		exits.want(c.t, "after a copy has called production", 3)
	})
}
