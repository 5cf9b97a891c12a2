package cluster

import (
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
