//go:build long

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// TestFullQueueSkipsOtherSchedulesEachTime has room for half of the schedules, and then for a third.
// A new leader must continue the turns.
func TestFullQueueSkipsOtherSchedulesEachTime(t *testing.T) {
	t.Parallel()
	const room = 4
	for schedules, minutes := range map[int]int{2 * room: 2, 3 * room: 30} {
		virtual(t, "wal", 3, nil, func(c *virtualCluster) {
			create := createQueueCommand("q")
			create.GetCreateQueue().Settings.MaxLength = room
			c.propose(0, create)
			for i := range schedules {
				c.schedule(i, "* * * * *", nextMinute())
			}
			runs := map[string]int{}
			for minute := range minutes {
				sent := c.sentInNextMinute()
				if len(sent) != room {
					c.t.Fatalf("the schedules %v have sent, want %d", sent, room)
				}
				for _, name := range sent {
					runs[name]++
				}
				if minute == 0 {
					leader := c.leader()
					c.crash(leader)
					c.leader()
					c.restart(leader)
				}
			}
			if len(runs) != schedules {
				c.t.Errorf("only %d of %d schedules have run: %v", len(runs), schedules, runs)
			}
		})
	}
}

func TestSchedulesWithRoomSendInTheOrderOfTheirNames(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		var want []string
		for i := range 10 {
			c.schedule(i, "* * * * *", nextMinute())
			want = append(want, fmt.Sprint(i))
		}
		for range 2 {
			if sent := c.sentInNextMinute(); !slices.Equal(sent, want) {
				c.t.Errorf("the schedules have sent in the order %v", sent)
			}
		}
	})
}

// TestFIFOSchedulesTakeTurnsInOrder has one group with room for half of its schedules, and then for all.
func TestFIFOSchedulesTakeTurnsInOrder(t *testing.T) {
	t.Parallel()
	const schedules = 10
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		create := createQueueCommand("q")
		settings := create.GetCreateQueue().Settings
		settings.MaxLength, settings.Fifo = schedules/2, 1
		c.propose(0, create)
		for i := range schedules {
			message := numbered(i)
			message.Group = "g"
			s := &fsmpb.Schedule{
				Name: fmt.Sprint(i), Cron: "* * * * *", TimeZone: "UTC", Queue: "q", NextMs: nextMinute().UnixMilli(), Message: message,
			}
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: s}}})
		}
		wantSent := func(want string) {
			c.t.Helper()
			if sent := strings.Join(c.sentInNextMinute(), ""); sent != want {
				c.t.Errorf("the schedules have sent in the order %s, want %s", sent, want)
			}
		}
		wantSent("01234")
		wantSent("56789")
		wantSent("01234")
		update := &fsmpb.UpdateQueue{Name: "q", MaxLength: new(uint64(schedules))}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
		wantSent("0123456789")
	})
}

// sentInNextMinute waits for the planned time, empties the queue, and returns the bodies.
func (c *virtualCluster) sentInNextMinute() (bodies []string) {
	c.t.Helper()
	time.Sleep(time.Until(nextMinute()) + time.Second)
	for received := c.receiveAll("q"); len(received.GetDeliveries()) > 0; received = c.receiveAll("q") {
		c.nodes[c.leader()].FSM().FillMessages(received)
		deletion := &fsmpb.DeleteMessage{Queue: "q"}
		for _, d := range received.Deliveries {
			bodies = append(bodies, c.contentOf(d).Body)
			receipt := &fsmpb.Receipt{Queue: received.Queue, Number: d.Number, Delivery: d.Delivery}
			deletion.Receipts = append(deletion.Receipts, receipt)
		}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: deletion}})
	}
	return bodies
}
