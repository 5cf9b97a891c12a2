//go:build long

package cluster

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestTaskMetrics checks that the leader counts what tasks do, and that only a running task without progress shows.
func TestTaskMetrics(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 2, measured, func(c *virtualCluster) {
		t := c.t
		const messages = limits.MaxBatchEntries
		leads := c.leader()
		leader, follower := c.nodes[leads], c.nodes[1-leads]
		c.sendDead("q", messages)
		start := func(create *fsmpb.CreateTask) uint64 {
			create.Queue, create.Filter = "q", &fsmpb.MessageFilter{}
			return c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: create}}).GetTask().GetId()
		}
		update := func(u *fsmpb.UpdateTask) {
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_UpdateTask{UpdateTask: u}})
		}
		idle := func(n *testNode) (float64, bool) {
			return sample(t, n.registry(), "queue_task_idle_seconds", "queue=q")
		}

		id := start(&fsmpb.CreateTask{Return: &fsmpb.MessageReturn{}, PerSecond: 100})
		time.Sleep(3 * time.Second)
		if s, ok := idle(leader); !ok || s > 2 {
			t.Errorf("a running task was idle for %v seconds, known: %v", s, ok)
		}
		if s, ok := idle(follower); ok {
			t.Errorf("a node that does not lead knows a task that was idle for %v seconds", s)
		}
		release := leader.replica.Load().Leadership().HoldWrites()
		time.Sleep(time.Minute)
		if s, _ := idle(leader); s < 58 {
			t.Errorf("a task without progress was idle for %v seconds, want a minute", s)
		}
		release()
		update(&fsmpb.UpdateTask{Id: id, Paused: proto.Bool(true)})
		if s, ok := idle(leader); ok {
			t.Errorf("a paused task is idle for %v seconds", s)
		}
		update(&fsmpb.UpdateTask{Id: id, Paused: proto.Bool(false)})
		leader.eventually(t, "task_messages_total", messages, "action=return")

		start(&fsmpb.CreateTask{})
		leader.eventually(t, "task_messages_total", messages, "action=delete")
		if s, ok := idle(leader); ok {
			t.Errorf("a task that has ended is idle for %v seconds", s)
		}
		if n := follower.must(t, "task_messages_total", "action=return"); n != 0 {
			t.Errorf("a node that does not lead has returned %v messages", n)
		}
	})
}
