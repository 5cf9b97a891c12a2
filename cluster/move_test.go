package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// exitList collects the addresses of the processes that have exited, and takes them off the network.
type exitList struct {
	mu        sync.Mutex
	addresses []string
	network   *memoryNetwork
}

func (e *exitList) watch(c *Config) {
	at := c.AdvertiseCluster
	c.Exit = func(int, string) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.addresses = append(e.addresses, at)
		e.network.isolate(at)
	}
}

func (e *exitList) want(t testing.TB, when string, nodes ...int) {
	t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	var want []string
	for _, i := range nodes {
		want = append(want, address(i))
	}
	if got := slices.Sorted(slices.Values(e.addresses)); !slices.Equal(got, want) {
		t.Fatalf("%s, the processes at %q have exited, want %q", when, got, want)
	}
}

// addCopy copies the directory of a node, and starts it at the next free address.
func (c *virtualCluster) addCopy(of int) (i int) {
	c.t.Helper()
	dir := filepath.Join(c.t.TempDir(), "copy")
	if err := os.CopyFS(dir, os.DirFS(c.nodes[of].dir)); err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, &testNode{dir: dir})
	i = len(c.nodes) - 1
	if err := c.open(i).Start(); err != nil {
		c.t.Fatal(err)
	}
	return i
}

func (c *virtualCluster) sendUntilConfirmed(via int) {
	c.t.Helper()
	c.await("a send to be confirmed", func() bool { return c.trySend(via) == nil })
}

// Nodes 1 and 2 are away, and a copy of node 1 gives the cluster a quorum again. Node 2 misses that move.
func moveBesideAbsentMember(t *testing.T, test func(c *virtualCluster, exits *exitList, moved int)) {
	exits := &exitList{}
	virtual(t, "bolt", 3, exits.watch, func(c *virtualCluster) {
		exits.network = c.network
		c.lead(0)
		c.createQueue(0, "q")
		time.Sleep(time.Second)
		c.network.isolate(address(1))
		c.network.isolate(address(2))
		time.Sleep(5 * time.Second)
		moved := c.addCopy(1)
		c.sendUntilConfirmed(0)
		test(c, exits, moved)
	})
}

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

func TestMovedNodeIgnoresAMemberThatMissedTheMove(t *testing.T) {
	t.Parallel()
	moveBesideAbsentMember(t, func(c *virtualCluster, exits *exitList, moved int) {
		// Only node 2 can reach the predecessor, and it cannot get that process's vote.
		for _, other := range []int{0, moved} {
			c.network.hold(address(1), address(other), true)
			c.network.hold(address(other), address(1), true)
		}
		c.nodes[1].replica.Load().Raft().Shutdown()
		c.network.heal(address(1))
		c.network.heal(address(2))
		time.Sleep(10 * time.Second)
		exits.want(c.t, "while a member prefers the predecessor")
		c.sendUntilConfirmed(moved)
	})
}

func TestNodeThatMovesTwiceEndsBothPredecessors(t *testing.T) {
	t.Parallel()
	moveBesideAbsentMember(t, func(c *virtualCluster, exits *exitList, first int) {
		time.Sleep(time.Second)
		c.network.isolate(address(first))
		time.Sleep(5 * time.Second)
		c.sendUntilConfirmed(c.addCopy(first))
		c.crash(0)
		c.network.heal(address(1))
		c.network.heal(address(first))
		time.Sleep(5 * time.Second)
		exits.want(c.t, "after both have returned", 1, first)
	})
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

func TestCloneWithABetterLogYields(t *testing.T) {
	t.Parallel()
	m := mover{
		config:   &Config{DataDir: t.TempDir(), AdvertiseCluster: "n1:9081", Exit: func(int, string) {}},
		position: func() transport.Standing { return transport.Standing{Term: 9, Index: 9} },
	}
	worse := &transport.Standing{Term: 1, Index: 1}
	if m.meet(transport.Twin{Address: "spare:9081", Standing: worse}) || !m.meet(transport.Twin{Address: "n1:9081", Standing: worse}) {
		t.Error("a better log must win only against a process at another address")
	}
}

func TestTwinWithoutAStanding(t *testing.T) {
	t.Parallel()
	settled, unaccepted, accepted := move{}, move{From: []string{"a"}}, move{From: []string{"a"}, IsAccepted: true}
	for _, test := range []struct {
		level               uint32
		move                move
		isDismissal, yields bool
	}{
		{7, settled, true, true},
		{7, settled, false, true},
		{7, accepted, false, false},
		{8, settled, true, false},
		{8, unaccepted, true, false},
		{8, settled, false, false},
		{8, unaccepted, false, true},
	} {
		hasExited := false
		m := mover{
			config:   &Config{DataDir: t.TempDir(), AdvertiseCluster: "b", Exit: func(int, string) { hasExited = true }},
			position: func() transport.Standing { return transport.Standing{Term: 1, Index: 1} },
			level:    func() uint32 { return test.level }, move: test.move,
		}
		if m.meet(transport.Twin{IsCaller: test.isDismissal}); hasExited != test.yields {
			t.Errorf("%+v: the process exits: %t", test, hasExited)
		}
	}
}
