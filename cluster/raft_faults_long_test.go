//go:build long

package cluster

import (
	"context"
	"encoding/base64"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/logstore"
)

// A member receives a snapshot on the main loop of Raft, where it can neither vote nor append. If
// the leader stops during the transfer, the member must close the stream after five seconds.
// Otherwise three nodes would stay without a leader.
func TestStalledSnapshotDoesNotBlockElections(t *testing.T) {
	t.Parallel()
	for _, logStore := range []string{"bolt", "wal"} {
		virtual(t, logStore, 3, shortLogs, func(c *virtualCluster) {
			c.createQueue(0, "q")
			leader := c.leader()
			behind, third := (leader+1)%3, (leader+2)%3
			c.crash(behind)
			sent := c.makeState(leader, third)
			c.network.stallAfter(address(leader), address(behind), stateCut)
			c.restart(behind)
			store := c.nodes[behind].FSM().Store()
			c.await("a part of the state to arrive", func() bool { bytes, now := store.ReceivingSnapshot(); return now && bytes > 256<<10 })
			time.Sleep(500 * time.Millisecond)
			if bytes, now := store.ReceivingSnapshot(); !now || bytes > stateCut {
				c.t.Fatalf("%d bytes have arrived, more are awaited: %v; the test has lost its point", bytes, now)
			}

			began := time.Now()
			silent := func(on bool) {
				for _, other := range []int{behind, third} {
					c.network.hold(address(leader), address(other), on)
					c.network.hold(address(other), address(leader), on)
				}
			}
			silent(true)
			c.await("another leader", func() bool { return c.leads(behind) || c.leads(third) })
			between(c.t, "another leads", time.Since(began), 0, (5*time.Second)+5*time.Second)
			c.send(third, "q", "while it is stopped")
			if names, err := os.ReadDir(filepath.Join(c.nodes[behind].dir, stateDir)); err != nil || hasPartial(names) {
				c.t.Errorf("the state's directory holds %v, %v", names, err)
			}

			silent(false)
			c.await("all to be alike", func() bool {
				want := c.nodes[third].FSM().NewestHash()
				return c.nodes[behind].FSM().NewestHash() == want && c.nodes[leader].FSM().NewestHash() == want
			})
			if n, _ := c.nodes[behind].FSM().ReadyMessages("q"); n != int64(sent)+1 {
				c.t.Errorf("%d messages are there, %d were acknowledged", n, sent+1)
			}
		})
	}
}

// The leader crashes while it sends a snapshot. The next leader must send it from the beginning.
func TestInterruptedSnapshotIsSentAgain(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, shortLogs, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		behind, third := (leader+1)%3, (leader+2)%3
		c.crash(behind)
		sent := c.makeState(leader, third)
		c.network.stallAfter(address(leader), address(behind), stateCut)
		c.restart(behind)
		store := c.nodes[behind].FSM().Store()
		c.await("a part of the state to arrive", func() bool { bytes, now := store.ReceivingSnapshot(); return now && bytes > 256<<10 })
		began := time.Now()
		c.crash(leader)
		c.await("another leader", func() bool { return c.leads(behind) || c.leads(third) })
		between(c.t, "another leads", time.Since(began), 0, 5*time.Second)
		c.await("both to be alike", func() bool {
			return c.nodes[behind].FSM().NewestHash() == c.nodes[third].FSM().NewestHash()
		})
		if n, _ := c.nodes[behind].FSM().ReadyMessages("q"); n != int64(sent) || store.Stats().Installs != 1 {
			c.t.Errorf("%d messages are there after %d installs, %d were acknowledged", n, store.Stats().Installs, sent)
		}
	})
}

// stateCut is how many bytes of the snapshot arrive before the stall. Up to 64 log entries may
// arrive first, in a request that the leader had already prepared.
const stateCut = 4 << 20

// After a transfer to an unresponsive member, Raft may reject every write until the process
// restarts (raft#696). Writes must continue without an operator. The test uses real time, because
// Raft leaks a goroutine here and synctest does not allow that.
func TestTransferToUnresponsiveMemberEnds(t *testing.T) {
	t.Parallel()
	var restarts atomic.Int64
	c := onMemoryNetwork(t, "bolt", 3, func(c *Config) {
		c.Heartbeat, c.LeaderLease = 0, 0 // Raft stops a transfer after this time. The second transfer must meet the leftovers of the first
		c.Restart = func(string) { restarts.Add(1) }
	})
	c.createQueue(0, "q")
	for range 2 {
		leader := c.leader()
		target, third := (leader+1)%3, (leader+2)%3
		stand := func(still bool) {
			for _, other := range []int{leader, third} {
				c.network.hold(address(other), address(target), still)
				c.network.hold(address(target), address(other), still)
			}
		}
		sent := func(through int) bool {
			if restarts.Swap(0) > 0 {
				c.crash(leader)
				c.restart(leader)
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := c.nodes[through].Propose(ctx, sendCommand("q", "job"))
			return err == nil
		}
		stand(true)
		for range 2 {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			if l := c.nodes[leader].replica.Load().Leadership(); l != nil {
				_ = l.TransferTo(ctx, c.nodes[target].ID(), name(target)) // it cannot succeed
			}
			cancel()
		}
		c.await("a write while it stands still", func() bool { return sent(third) })
		stand(false)
		c.await("a write after it", func() bool { return sent(target) })
	}
}

// makeState sends some megabytes through a node and makes both running nodes compact their logs.
func (c *virtualCluster) makeState(running ...int) (sent int) {
	c.t.Helper()
	rng := rand.NewChaCha8([32]byte{25})
	body := make([]byte, 40<<10)
	for ; sent < 100; sent++ {
		if _, err := rng.Read(body); err != nil {
			c.t.Fatal(err)
		}
		c.send(running[0], "q", base64.StdEncoding.EncodeToString(body)) // random data, which does not compress
	}
	last := c.nodes[running[0]].FSM().Position().Index
	for _, i := range running {
		c.await(name(i)+" to apply the sends", func() bool { return c.nodes[i].FSM().Position().Index >= last })
		c.await("a snapshot of "+name(i), func() bool { return c.nodes[i].replica.Load().Snapshot() })
	}
	return sent
}

func hasPartial(names []os.DirEntry) bool {
	return slices.ContainsFunc(names, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), "tmp-receive") })
}

// slowInstalls is a log store on whose disk a snapshot takes longer than any other request of Raft may.
type slowInstalls struct{ logstore.Store }

func (s slowInstalls) Installed(index, term uint64) (string, error) {
	time.Sleep(8 * time.Second)
	return s.Store.Installed(index, term)
}

// If the leader gives up or the new node closes its connection, the snapshot is sent again and again.
func TestSlowDiskNeedsOneSnapshot(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, func(c *Config) {
		shortLogs(c)
		c.wrapLog = func(s logstore.Store) logstore.Store { return slowInstalls{s} }
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		c.makeState(leader, (leader+1)%3)
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		c.nodes = append(c.nodes, &testNode{dir: c.nodes[0].dir + "-joiner"})
		if err := <-c.joining(ctx, 3); err != nil {
			c.t.Fatal(err)
		}
		if n := c.nodes[3].FSM().Store().Stats().Installs; n != 1 {
			c.t.Errorf("the new node installed %d snapshots", n)
		}
	})
}
