//go:build long

package cluster

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestTaskContinuesAfterLeaderCrashes returns many dead letters as a task while the leader crashes twice.
// The task must keep its rate and return each message exactly once.
func TestTaskContinuesAfterLeaderCrashes(t *testing.T) {
	t.Parallel()
	const messages, rate = 10_000, 900
	logStores(t, func(t *testing.T, logStore string) {
		virtual(t, logStore, 3, nil, func(c *virtualCluster) {
			c.sendDead("q", messages)
			began := time.Now()
			task := c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: &fsmpb.CreateTask{
				Queue: "q", Filter: &fsmpb.MessageFilter{State: fsmpb.MessageState_DEAD.Enum()}, Return: &fsmpb.MessageReturn{}, PerSecond: rate,
			}}}).GetTask()
			done := uint64(0)
			for range 2 {
				time.Sleep(3 * time.Second)
				leader := c.leader()
				now := c.task(leader, task.Id)
				if now.Done <= done || now.Done == messages || now.Total != messages {
					c.t.Errorf("before the crash, the task is %v; %d messages were done at the last one", now, done)
				}
				done = now.Done
				c.crash(leader)
				c.leader()
				c.restart(leader)
			}
			eventually(c.t, "the end of the task", func() bool { return c.task(c.leader(), task.Id).EndedMs != 0 })
			if last := c.task(c.leader(), task.Id); last.Status != fsmpb.TaskStatus_DONE || last.Done != messages || last.Skipped != 0 {
				c.t.Errorf("at the end, the task is %v", last)
			}
			between(c.t, "the task ends", time.Since(began), (messages/rate-1)*time.Second, time.Minute)
			c.wantReturnedOnce("q", messages)
		})
	})
}

// sendDead sends messages and lets them fail.
func (c *virtualCluster) sendDead(queue string, messages int) {
	c.t.Helper()
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
		Name: queue, Settings: &fsmpb.QueueSettings{MaxLength: 1_000_000, VisibilityTimeoutS: 30},
	}}})
	for sent := 0; sent < messages; sent += limits.MaxBatchEntries {
		send := sendCommand(queue, "job")
		for range limits.MaxBatchEntries - 1 {
			send.GetSendMessage().Messages = append(send.GetSendMessage().Messages, send.GetSendMessage().Messages[0])
		}
		c.propose(0, send)
		returns := &fsmpb.ReturnMessage{Queue: queue}
		received := c.receiveAll(queue)
		for _, d := range received.Deliveries {
			receipt := &fsmpb.Receipt{Queue: received.Queue, Number: d.Number, Delivery: d.Delivery}
			returns.Returns = append(returns.Returns, &fsmpb.MessageReturn{Receipt: receipt, Error: "timeout", Dead: true})
		}
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: returns}})
	}
}

func (c *virtualCluster) receiveAll(queue string) *fsmpb.ReceiveResult {
	c.t.Helper()
	return c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{
		ReceiveMessage: &fsmpb.ReceiveMessage{Queue: queue, Max: limits.MaxReceive, VisibilityTimeoutS: proto.Uint32(3_600)},
	}}).GetReceive()
}

// wantReturnedOnce receives all messages. A return by ID uses the number of one delivery.
func (c *virtualCluster) wantReturnedOnce(queue string, messages int) {
	c.t.Helper()
	wrong, seen := "", map[uint64]bool{}
	for r := c.receiveAll(queue); len(r.Deliveries) > 0; r = c.receiveAll(queue) {
		for _, d := range r.Deliveries {
			if seen[d.Number] = true; d.Delivery != 3 {
				wrong = fmt.Sprintf("message %d has delivery %d, want 3: received, returned once and received", d.Number, d.Delivery)
			}
		}
	}
	if len(seen) != messages || wrong != "" {
		c.t.Errorf("%d of %d messages were returned. %s", len(seen), messages, wrong)
	}
}

// task returns a task from the state of a node.
func (c *virtualCluster) task(i int, id uint64) *fsmpb.Task {
	all := c.nodes[i].FSM().Query(&fsmpb.Query{Principal: admin, Op: &fsmpb.Query_ListTasks{ListTasks: &fsmpb.ListTasks{Limit: limits.MaxTasks}}})
	for _, t := range all.GetTasks().GetTasks() {
		if t.Id == id {
			return t
		}
	}
	c.t.Fatalf("%s has no task %d", name(i), id)
	return nil
}
