//go:build long

package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestSchedulesSurviveLeaderCrashes crashes the leader around the planned times. For each of them, every schedule must send exactly
// one message.
func TestSchedulesSurviveLeaderCrashes(t *testing.T) {
	t.Parallel()
	const schedules = 30
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		first := nextMinute()
		for i := range schedules {
			c.schedule(i, "* * * * *", first)
		}
		for _, offset := range []time.Duration{-time.Millisecond, 0, time.Millisecond, 3 * time.Millisecond} {
			time.Sleep(time.Until(nextMinute()) + offset)
			leader := c.leader()
			c.crash(leader)
			c.leader()
			c.restart(leader)
		}
		time.Sleep(10 * time.Second)
		c.wantFired(schedules, int(time.Since(first)/time.Minute)+1)
	})
}

// TestSchedulesWhileIdleAndAfterAnOutage checks that schedules cause no log entries before their time. After an outage, each one
// sends a single message for all missed times, and then continues.
func TestSchedulesWhileIdleAndAfterAnOutage(t *testing.T) {
	t.Parallel()
	const schedules = 100
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		first := time.Now().Truncate(5 * time.Minute).Add(10 * time.Minute)
		for i := range schedules {
			c.schedule(i, "*/5 * * * *", first)
		}
		time.Sleep(10 * time.Second)
		index := c.nodes[0].FSM().Applied()
		time.Sleep(4 * time.Minute)
		if now := c.nodes[0].FSM().Applied(); now != index {
			c.t.Errorf("%d entries were written in an idle cluster", now-index)
		}
		for i := range c.nodes {
			c.crash(i)
		}
		time.Sleep(time.Until(first) + 48*time.Hour + time.Minute)
		for i := range c.nodes {
			c.restart(i)
		}
		c.leader()
		time.Sleep(10 * time.Second)
		c.wantFired(schedules, 1)
		time.Sleep(5 * time.Minute)
		c.wantFired(schedules, 1)
	})
}

func nextMinute() time.Time { return time.Now().Truncate(time.Minute).Add(time.Minute) }

func (c *virtualCluster) contentOf(d *fsmpb.Delivery) *fsmpb.Content {
	c.t.Helper()
	content := &fsmpb.Content{}
	if err := content.UnmarshalVT(d.Message.Content); err != nil {
		c.t.Fatal(err)
	}
	return content
}

// wantFired receives and deletes all messages. Each schedule must have sent the same number of them.
func (c *virtualCluster) wantFired(schedules, times int) {
	c.t.Helper()
	sent := map[string]int{}
	received := c.receiveAll("q")
	c.nodes[c.leader()].FSM().FillMessages(received)
	deletion := &fsmpb.DeleteMessage{Queue: "q"}
	for _, d := range received.Deliveries {
		sent[c.contentOf(d).Body]++
		deletion.Receipts = append(deletion.Receipts, &fsmpb.Receipt{Queue: received.Queue, Number: d.Number, Delivery: d.Delivery})
	}
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: deletion}})
	for i := range schedules {
		if got := sent[fmt.Sprint(i)]; got != times {
			c.t.Errorf("the schedule %d has sent %d messages, want %d", i, got, times)
		}
	}
	if len(received.Deliveries) == limits.MaxReceive {
		c.t.Error("there may be more messages")
	}
}
