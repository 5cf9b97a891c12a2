package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A leader with a hanging disk exits after five seconds. The other nodes must not wait for that.
func TestHangingLeaderDiskCausesElection(t *testing.T) {
	t.Parallel()
	disks := map[string]*slowStore{}
	virtual(t, "wal", 3, func(c *Config) {
		node := c.AdvertiseCluster
		c.wrapLog = func(s logstore.Store) logstore.Store {
			disks[node] = &slowStore{Store: s}
			return disks[node]
		}
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		for range 5 {
			leader := c.leader()
			c.send((leader+1)%3, "q", "before")
			release := disks[address(leader)].hold()
			began, end := time.Now(), time.AfterFunc(4*time.Second, func() { release(nil) })
			c.send((leader+1)%3, "q", "while the disk hangs")
			between(t, "a send succeeds", time.Since(began), time.Second, 3*time.Second)
			if end.Stop() {
				release(nil)
			}
			time.Sleep(5 * time.Second)
		}
	})
}

// delayedStore is a log with slow writes.
type delayedStore struct {
	logstore.Store
	delay *atomic.Int64
}

func (s delayedStore) StoreLogs(logs []*raft.Log) error {
	time.Sleep(time.Duration(s.delay.Load()))
	return s.Store.StoreLogs(logs)
}

// If all disks are slow, for example on shared storage, an election does not help.
func TestWritesContinueOnSlowDisks(t *testing.T) {
	t.Parallel()
	var delay atomic.Int64
	virtual(t, "wal", 3, func(c *Config) {
		c.wrapLog = func(s logstore.Store) logstore.Store { return delayedStore{s, &delay} }
	}, func(c *virtualCluster) {
		c.createQueue(0, "q")
		r := c.nodes[c.leader()].replica.Load()
		term := r.Raft().CurrentTerm()
		delay.Store(int64(time.Second * 3 / 2))
		for i := range 20 {
			c.send(i%3, "q", "job")
		}
		if now := r.Raft().CurrentTerm(); now != term {
			t.Errorf("slow disks caused %d elections", now-term)
		}
		delay.Store(0)
	})
}

// The followers write an entry before the leader has. It must not count as committed yet.
func TestPendingWriteOfLeaderIsNotCommitted(t *testing.T) {
	disks := map[string]*slowStore{}
	virtual(t, "wal", 3, func(c *Config) {
		measured(c)
		node := c.AdvertiseCluster
		c.wrapLog = func(s logstore.Store) logstore.Store {
			disks[node] = &slowStore{Store: s}
			return disks[node]
		}
	}, func(c *virtualCluster) {
		c.lead(0)
		c.createQueue(0, "q")
		indexes := func(of func(*replica.Replica) uint64) (all [3]uint64) {
			for i := range all {
				all[i] = of(c.nodes[i].replica.Load())
			}
			return all
		}
		applied := func(r *replica.Replica) uint64 { return r.FSM().Applied() }
		last := func(r *replica.Replica) uint64 { return r.Raft().LastIndex() }
		c.await("a quiet cluster", func() bool {
			a, l := indexes(applied), indexes(last)
			return a == l && a[0] == a[1] && a[0] == a[2]
		})
		before := indexes(applied)
		release := disks[address(0)].hold()
		answered := make(chan *fsmpb.Result, 1)
		go func() { answered <- c.propose(1, sendCommand("q", "body")) }()
		c.await("the entry in the followers' logs", func() bool { return indexes(last) == [3]uint64{before[0] + 1, before[1] + 1, before[2] + 1} })
		time.Sleep(time.Second) // followers learn about a commit sooner
		if got := indexes(applied); got != before {
			t.Errorf("applied up to %v before the leader has written; it was %v", got, before)
		}
		if got, _ := sample(t, c.nodes[0].registry(), "raft_last_written_index"); got != float64(before[0]) {
			t.Errorf("the metric says that the leader has written up to %v before it has; it was %d", got, before[0])
		}
		select {
		case r := <-answered:
			t.Errorf("answered before the leader has written: %v", r)
		default:
		}
		release(nil)
		<-answered
		c.await("the entry in all states", func() bool { return indexes(applied) == indexes(last) })
	})
}

// slowStore is a log whose appends can be delayed or fail.
type slowStore struct {
	logstore.Store
	held atomic.Pointer[chan error]
}

// hold delays appends until the test calls release with their result.
func (s *slowStore) hold() (release func(error)) {
	held := make(chan error, 1) // the release can come before the first append
	s.held.Store(&held)
	return func(err error) {
		s.held.Store(nil)
		held <- err
	}
}

func (s *slowStore) StoreLogs(logs []*raft.Log) error {
	if held := s.held.Load(); held != nil {
		if err := <-*held; err != nil {
			return err
		}
	}
	return s.Store.StoreLogs(logs)
}
