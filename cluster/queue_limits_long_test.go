//go:build long

package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// TestPausedQueueIsIdle checks that receives from a paused queue write nothing, and that long polls get its messages as soon as
// it is resumed.
func TestPausedQueueIsIdle(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.update(&fsmpb.UpdateQueue{Paused: proto.Uint32(1)})
		c.send(0, "q", "job")
		leader := c.leader()
		index := c.nodes[leader].replica.Load().Raft().CommitIndex
		before := index()
		for i := range 30 {
			if got := c.receive(i%3, "q", 1, time.Duration(i%2)*10*time.Second); len(got) != 0 {
				c.t.Fatalf("received %q from a paused queue", got)
			}
		}
		polls := []<-chan *fsmpb.Result{c.poll(0), c.poll(1), c.poll(2)}
		time.Sleep(15 * time.Second)
		if written := index() - before; written != 0 {
			c.t.Errorf("receives from a paused queue made %d log entries", written)
		}
		began := time.Now()
		c.update(&fsmpb.UpdateQueue{Paused: proto.Uint32(0)})
		var received atomic.Int32
		var waiting sync.WaitGroup
		for _, poll := range polls { // any of them can get the message, and the others end later
			waiting.Go(func() {
				if len((<-poll).GetReceive().GetDeliveries()) == 1 {
					received.Add(1)
					between(c.t, "a long poll gets the message", time.Since(began), 0, 10*time.Millisecond)
				}
			})
		}
		waiting.Wait()
		if received.Load() != 1 {
			c.t.Errorf("%d long polls got the message", received.Load())
		}
	})
}

// TestMessagesExpireWithoutRequests checks that the ticks of the leader delete expired messages.
func TestMessagesExpireWithoutRequests(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.update(&fsmpb.UpdateQueue{RetentionS: proto.Uint32(60)})
		began := time.Now()
		c.send(0, "q", "job")
		leader := c.nodes[c.leader()]
		c.await("the message to expire", func() bool {
			ready, _ := leader.FSM().ReadyMessages("q")
			return ready == 0
		})
		between(c.t, "the message expired", time.Since(began), time.Minute, time.Minute+20*time.Millisecond)
	})
}
