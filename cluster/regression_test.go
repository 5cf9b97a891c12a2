package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// The first attempt reached a leader, and its response was lost. The outcome stays unknown even if
// later attempts find no leader.
func TestReceiveWithLostResponseIsUnknown(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.send(0, "q", "job")
		leader := c.leader()
		via, third := (leader+1)%3, (leader+2)%3
		l := c.nodes[leader].replica.Load().Leadership()
		release := l.HoldWrites() // the receive waits in the queue of the leader
		ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
		defer cancel()
		done := make(chan error, 1)
		go func() {
			_, err := c.nodes[via].Receive(ctx, receiveCommand("q", 1), 0)
			done <- err
		}()
		eventually(t, "the receive to be queued at the leader", func() bool { return l.Pending() >= 1 })
		if err := c.nodes[leader].port.Close(); err != nil {
			t.Fatal(err)
		}
		c.stop(third)
		err := <-done
		if failure, ok := err.(*errcode.Error); !ok || !failure.Unknown {
			t.Errorf("the outcome is %v, want unknown", err)
		}
		release()
	})
}

// A crash during Bootstrap can leave a first command without node.json. A node that then joins a
// cluster must discard it.
func TestJoinDiscardsUnfinishedBootstrap(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	c.nodes = append(c.nodes, &testNode{dir: filepath.Join(t.TempDir(), "n1")})
	t.Cleanup(func() { c.stop(1) })
	n := c.open(1)
	first, err := n.firstCommand(BootstrapOptions{JoinToken: c.token, AdminName: "admin", AdminPasswordHash: "hash"})
	if err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(first)
	if err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(filepath.Join(c.nodes[1].dir, bootstrapFile), data); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	if err := n.Join(ctx, []string{address(0)}, c.token); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(c.nodes[1].dir, bootstrapFile)); !os.IsNotExist(err) {
		t.Errorf("the first command of another cluster is still there: %v", err)
	}
	if err := n.WaitVoter(ctx); err != nil {
		t.Fatal(err)
	}
	mine, theirs := n.FSM().View(), c.nodes[0].FSM().View()
	defer mine.Close()
	defer theirs.Close()
	if got, want := mine.Cluster().GetId(), theirs.Cluster().GetId(); got != want {
		t.Errorf("the joined node is in cluster %s, the other one in %s", got, want)
	}
}

// A crash between Raft's first term and its first entry leaves a term without a configuration.
func TestCrashDuringBootstrapIsRepaired(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 0, nil)
		c.nodes = append(c.nodes, &testNode{dir: filepath.Join(t.TempDir(), "n0")})
		t.Cleanup(func() { c.stop(0) })
		n := c.open(0)
		logs, err := logstore.Open(filepath.Join(c.nodes[0].dir, logDir), logstore.Kind(logStore), logstore.Options{Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		if err := logs.SetUint64([]byte("CurrentTerm"), 1); err != nil {
			t.Fatal(err)
		}
		if err := logs.Close(); err != nil {
			t.Fatal(err)
		}
		if err := n.Bootstrap(BootstrapOptions{JoinToken: c.token, AdminName: "admin", AdminPasswordHash: "hash"}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		if err := n.WaitVoter(ctx); err != nil {
			t.Errorf("the founder does not lead: %v", err)
		}
	})
}

// A log and a state without node.json must not be used for a new member.
func TestLogWithoutNodeJSONIsRejected(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	c.stop(0)
	if err := os.Remove(filepath.Join(c.nodes[0].dir, directoryFile)); err != nil {
		t.Fatal(err)
	}
	n := New(Config{DataDir: c.nodes[0].dir, NodeName: "n0", LogStore: "bolt", ClusterAddr: "127.0.0.1:0"})
	if _, err := n.Open(); err == nil || !strings.Contains(err.Error(), "of a member but no node.json") {
		t.Errorf("opening the directory: %v", err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

// Reads during Close must return nothing and must not panic.
func TestReadsDuringCloseDoNotPanic(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	n := c.nodes[0].Node
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					n.members()
					n.Cluster()
					n.Ready()
				}
			}
		})
	}
	c.stop(0)
	close(stop)
	readers.Wait()
}

// A quorum check ends with the first majority, and the lower of two clocks is the median. A clock
// that is an hour slow must not win because it responded early.
func TestWrongClockIsOutvotedByLaterResponses(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, func(c *Config) {
		if c.NodeName == "n2" {
			c.Wall = func() time.Time { return time.Now().Add(-time.Hour) }
		}
	}, func(c *virtualCluster) {
		t := c.t
		for i := c.leader(); i == 2; i = c.leader() { // a slow leader would not show the bug
			ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
			c.nodes[2].Drain(ctx)
			cancel()
		}
		l := c.nodes[c.leader()].replica.Load().Leadership()
		for range 20 {
			target, certain, err := l.SampleClocks()
			if err != nil {
				t.Fatal(err)
			}
			if behind := time.Since(time.UnixMilli(target)); certain && behind > 30*time.Minute {
				t.Fatalf("the sample is %s behind", fmt.Sprint(behind.Round(time.Second)))
			}
		}
	})
}

// A sample must use the clocks at its end, not at its start. With a missing voter, that is
// clockWait later, and leases could expire too early.
func TestClockSampleIsNotLate(t *testing.T) {
	t.Parallel()
	var silent atomic.Value // name of the member that does not report its clock
	silent.Store("")
	released := make(chan struct{})
	c := newTestCluster(t, "wal", 3, func(c *Config) {
		of := c.NodeName
		c.Wall = func() time.Time {
			if silent.Load() == of {
				<-released
			}
			return time.Now()
		}
	})
	leader := c.leader()
	l := c.nodes[leader].replica.Load().Leadership()
	silent.Store(name((leader + 1) % 3))
	defer close(released)
	began := time.Now()
	target, _, err := l.SampleClocks()
	if err != nil {
		t.Fatal(err)
	}
	const clockWait = 200 * time.Millisecond // waits for the third clock until the timeout
	if passed := time.UnixMilli(target).Sub(began); passed < clockWait/2 {
		t.Errorf("the sample is of %s after its beginning, and took %s at least", passed, clockWait)
	}
}

// An operator may set a clock during a sample. The time of the log must not jump, because all
// leases would expire.
func TestClockSetDuringSampleIsIgnored(t *testing.T) {
	t.Parallel()
	var restless atomic.Value // name of the member whose clock is set repeatedly
	var looks atomic.Int64
	restless.Store("")
	virtual(t, "wal", 3, func(c *Config) {
		of := c.NodeName
		c.Wall = func() time.Time {
			if restless.Load() == of {
				return time.Now().Add(time.Duration(looks.Add(1)%3) * time.Hour)
			}
			return time.Now()
		}
	}, func(c *virtualCluster) {
		t := c.t
		leader := c.leader()
		l := c.nodes[leader].replica.Load().Leadership()
		restless.Store(name(leader))
		for range 20 {
			target, certain, err := l.SampleClocks()
			if err != nil {
				t.Fatal(err)
			}
			if off := time.Until(time.UnixMilli(target)); certain && off.Abs() > 30*time.Minute {
				t.Fatalf("the sample is %s off", off.Round(time.Second))
			}
		}
		if looks.Load() < 20 {
			t.Errorf("the restless clock was looked at %d times", looks.Load())
		}
	})
}
