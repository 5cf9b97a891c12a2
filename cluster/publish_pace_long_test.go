//go:build long

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A commit takes about 200 ms, so a result with a pause takes at least 400 ms.
func TestOnlyHeavyPublishesPause(t *testing.T) {
	t.Parallel()
	const sync = 200 * time.Millisecond
	onSlowDisks(t, sync, func(c *virtualCluster) {
		heavy := heavyPublish(c)
		event := heavy.GetSendMessage().Messages[0]

		smallEvents := sendCommand("topic", "x")
		smallEvents.GetSendMessage().Messages = slices.Repeat(smallEvents.GetSendMessage().Messages, 60)

		request := func(command *fsmpb.Command, limit time.Duration) func() {
			return func() {
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()
				if _, err := c.nodes[0].Propose(ctx, command); err != nil || ctx.Err() != nil {
					c.t.Errorf("the request has the error %v, and its context %v", err, ctx.Err())
				}
			}
		}
		merged := func(o *fsmpb.Operation) func() {
			return func() {
				if r := <-c.merge(0, "", o, testDeadline); r.err != nil || r.results[0].Error != nil {
					c.t.Errorf("the part has failed: %v", r)
				}
			}
		}
		for name, test := range map[string]struct {
			do     func()
			pauses bool
		}{
			"a heavy request":         {request(heavy, testDeadline), true},
			"many small events":       {request(smallEvents, testDeadline), true},
			"a heavy part":            {merged(&fsmpb.Operation{Queue: "topic", Send: event}), true},
			"a request with no time":  {request(heavy, sync*3/2), false},
			"a small publish":         {request(sendCommand("topic", "x"), testDeadline), false},
			"a large send to a queue": {merged(&fsmpb.Operation{Send: event}), false},
		} {
			time.Sleep(time.Second)
			began := time.Now()
			test.do()
			if took := time.Since(began); (took >= 2*sync) != test.pauses {
				c.t.Errorf("%s takes %s", name, took)
			}
		}

		// The pause blocks no other write of the same caller.
		publish := c.merge(0, "", &fsmpb.Operation{Queue: "topic", Send: event}, testDeadline)
		time.Sleep(sync * 5 / 4)
		began := time.Now()
		merged(sendOperation(1))()
		if took := time.Since(began); took > sync*5/4 {
			c.t.Errorf("a send during the pause takes %s", took)
		}
		<-publish

		wantEveryWayCounted(c.t, c.nodes[0].FSM(), event, 70*len(event.Content))
	})
}

// A worker that still holds a job needs its results before the lease expires.
func TestNoLeaseWaitsForAPause(t *testing.T) {
	t.Parallel()
	const sync = 200 * time.Millisecond
	onSlowDisks(t, sync, func(c *virtualCluster) {
		event := heavyPublish(c).GetSendMessage().Messages[0]
		publish := []*fsmpb.QueuedMessage{{Queue: "topic", Message: event}}
		rejected := append(publish, &fsmpb.QueuedMessage{Queue: "missing", Message: event})
		lease := func() *fsmpb.Receipt {
			c.propose(0, sendCommand("q", "x"))
			receive := receiveCommand("q", 1)
			receive.GetReceiveMessage().VisibilityTimeoutS = new(uint32(60))
			got := c.propose(0, receive).GetReceive()
			return &fsmpb.Receipt{Queue: got.Queue, Number: got.Deliveries[0].Number, Delivery: got.Deliveries[0].Delivery}
		}
		end := func(sends []*fsmpb.QueuedMessage) *fsmpb.Operation {
			return &fsmpb.Operation{Delete: lease(), FollowUps: sends}
		}
		renewal := &fsmpb.VisibilityChange{Receipt: lease(), VisibilityTimeoutS: 60, Renewal: true}
		step := &fsmpb.VisibilityChange{Receipt: lease(), VisibilityTimeoutS: 60, Step: &fsmpb.Step{Name: "s"}, Send: publish}
		for name, test := range map[string]struct {
			operations    []*fsmpb.Operation
			fails, pauses bool
		}{
			"a delete":                  {operations: []*fsmpb.Operation{end(publish)}, pauses: true},
			"a rejected delete":         {operations: []*fsmpb.Operation{end(rejected)}, fails: true},
			"a renewal beside a delete": {operations: []*fsmpb.Operation{end(publish), {Change: renewal}}},
			"a step":                    {operations: []*fsmpb.Operation{{Change: step}}},
		} {
			time.Sleep(time.Second)
			began, done := time.Now(), make(chan partResult, 1)
			part := &fsmpb.Part{Queue: "q", Operations: test.operations}
			c.nodes[0].Merge(admin, part, false, began.Add(testDeadline), func(results []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
				done <- partResult{results, doubt, err}
			})
			r := <-done
			if took := time.Since(began); r.err != nil || (r.results[0].Error != nil) != test.fails || (took >= 2*sync) != test.pauses {
				c.t.Errorf("%s takes %s, and has the result %v", name, took, r)
			}
		}
	})
}

// heavyPublish creates a topic with 70 subscribers, and returns a send of 64 KB to it.
func heavyPublish(c *virtualCluster) *fsmpb.Command {
	create := func(name string, s *fsmpb.QueueSettings) {
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}})
	}
	create("topic", &fsmpb.QueueSettings{Topic: 1, DeduplicationWindowS: 300})
	for i := range 70 {
		create(fmt.Sprint("subscriber", i), &fsmpb.QueueSettings{Topics: []string{"topic"}, MaxLength: 100, VisibilityTimeoutS: 30})
	}
	return sendCommand("topic", strings.Repeat("x", 64<<10))
}

func wantEveryWayCounted(t testing.TB, f *fsm.FSM, event *fsmpb.NewMessage, bytes int) {
	queued := []*fsmpb.QueuedMessage{{Queue: "topic", Message: event}}
	part := func(o *fsmpb.Operation) *fsmpb.Command {
		parts := []*fsmpb.Part{{Queue: "topic", Operations: []*fsmpb.Operation{o}}}
		return &fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: parts}}}
	}
	for i, c := range []*fsmpb.Command{
		{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Send: queued}}},
		part(&fsmpb.Operation{Send: event}),
		part(&fsmpb.Operation{FollowUps: queued}),
	} {
		if got := f.PublishedBytes(c); got != bytes {
			t.Errorf("command %d publishes %d bytes, want %d", i, got, bytes)
		}
	}
}
