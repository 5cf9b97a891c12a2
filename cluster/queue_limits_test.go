package cluster

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// update changes settings of the queue q.
func (c *virtualCluster) update(u *fsmpb.UpdateQueue) {
	c.t.Helper()
	u.Name = "q"
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: u}})
}

// TestLongPollsWaitForTheNextSecond checks that long polls get messages at the rate of the queue, with few log entries.
func TestLongPollsWaitForTheNextSecond(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.update(&fsmpb.UpdateQueue{MaxPerSecond: proto.Uint32(2)})
		var polls []<-chan *fsmpb.Result
		for i := range 7 {
			c.send(i%3, "q", "job")
		}
		leader := c.leader()
		before := c.nodes[leader].replica.Load().Raft().CommitIndex()
		for i := range 7 {
			polls = append(polls, c.poll(i%3))
		}
		var seconds []int64
		for _, poll := range polls {
			for _, d := range (<-poll).GetReceive().GetDeliveries() {
				seconds = append(seconds, d.FirstReceiveMs/1000)
			}
		}
		slices.Sort(seconds)
		if len(seconds) != 7 {
			c.t.Fatalf("7 long polls got %d messages", len(seconds))
		}
		for i, second := range seconds {
			if want := seconds[0] + int64(i/2); second != want {
				c.t.Errorf("message %d was delivered in second %d, want %d: %d", i, second, want, seconds)
			}
		}
		if written := c.nodes[leader].replica.Load().Raft().CommitIndex() - before; written > 14 {
			c.t.Errorf("7 messages made %d log entries, want a receive for each and a timer for each second", written)
		}
	})
}
