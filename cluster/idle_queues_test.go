package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// idleTime is the delete_when_idle of these tests. The leader may need a quarter more, and a few looks.
const (
	idleTime     = 20 * time.Second
	idleAtLatest = idleTime + idleTime/4 + 3*time.Second
)

func (c *testCluster) createTemporary(queue string) {
	create := createQueueCommand(queue)
	create.GetCreateQueue().Settings.DeleteWhenIdleS = uint32(idleTime.Seconds())
	c.propose(c.leader(), create)
}

func (c *testCluster) exists(queue string) bool {
	_, ok := c.nodes[c.leader()].FSM().ReadyMessages(queue)
	return ok
}

// wantDeletedBetween checks when a queue is deleted, counted from now.
func (c *testCluster) wantDeletedBetween(queue string, earliest, latest time.Duration) {
	c.t.Helper()
	began := time.Now()
	for c.exists(queue) && time.Since(began) <= latest {
		time.Sleep(100 * time.Millisecond)
	}
	if took := time.Since(began); took < earliest || took > latest {
		c.t.Errorf("after %s, %s exists: %t; want its deletion after %s to %s", took, queue, c.exists(queue), earliest, latest)
	}
}

// serveWorker lets node i report a worker of every queue while the result is true. It neither receives nor holds a lease.
func (c *testCluster) serveWorker(i int) *atomic.Bool {
	present := &atomic.Bool{}
	present.Store(true)
	c.nodes[i].serveUnsorted(func(string) []*Worker {
		if present.Load() {
			return []*Worker{{Id: "w"}}
		}
		return nil
	})
	return present
}

func TestConsumersKeepATemporaryQueue(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		c.createQueue(0, "permanent")
		c.createTemporary("unused")
		c.send(0, "unused", "a send is no consumer")
		c.wantDeletedBetween("unused", idleTime, idleAtLatest)

		c.createTemporary("polled")
		for range 3 {
			time.Sleep(idleTime - time.Second)
			c.receive(0, "polled", 1, 0)
		}
		c.wantDeletedBetween("polled", idleTime, idleAtLatest)

		c.createTemporary("awaited")
		if _, err := c.nodes[0].Receive(c.t.Context(), receiveCommand("awaited", 1), 2*idleTime); err != nil {
			c.t.Fatal(err)
		}
		c.wantDeletedBetween("awaited", idleTime, idleAtLatest)

		const lease = 30 * time.Second
		c.createTemporary("leased")
		c.send(0, "leased", "job")
		c.receive(0, "leased", 1, 0)
		c.wantDeletedBetween("leased", lease+idleTime, lease+idleAtLatest)
		if !c.exists("permanent") {
			c.t.Error("a permanent queue was deleted")
		}
	})
}

// The leader asks for workers only now and then, and one can leave at any time in between.
func TestTemporaryQueueOutlastsItsWorker(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		for stays := 500 * time.Millisecond; stays < 2*idleTime; stays += 3 * time.Second {
			present := c.serveWorker(0)
			c.createTemporary("q")
			time.Sleep(stays)
			present.Store(false)
			c.wantDeletedBetween("q", idleTime, idleAtLatest)
		}
	})
}

func TestForbiddenReceiveKeepsNoTemporaryQueue(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
			Name: "producer", Hash: make([]byte, 32), Can: []*fsmpb.Right{{Verb: fsmpb.Verb_SEND, Pattern: "*"}},
		}}})
		c.createTemporary("q")
		time.Sleep(idleTime / 2)
		forbidden := receiveCommand("q", 1)
		forbidden.Principal = &fsmpb.Principal{ApiKey: make([]byte, 32)}
		if _, err := c.nodes[0].Receive(c.t.Context(), forbidden, 0); err == nil {
			c.t.Error("a producer can receive")
		}
		c.wantDeletedBetween("q", idleTime/2, idleAtLatest-idleTime/2)
	})
}
