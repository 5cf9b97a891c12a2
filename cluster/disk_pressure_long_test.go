//go:build long

package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

var largeText = strings.Repeat("x", 1_000)

func TestStopsPassOnLowDisks(t *testing.T) {
	t.Parallel()
	withFillingDisks(t, func(c *fullCluster) {
		for i, free := range []uint64{400_000, 200_000, 100_000} {
			c.leave(roomy)
			send := sendCommand("q", "job")
			key := &fsmpb.Receipt{Key: name(i)}
			send.GetSendMessage().Messages[0].Key = key.Key
			c.propose(0, send)
			c.leave(free)
			part := &fsmpb.Part{Queue: "q", Operations: []*fsmpb.Operation{
				{Send: messageOfSize(1)},
				{Signal: &fsmpb.SignalMessage{Job: key, Name: "a"}},
				{Signal: &fsmpb.SignalMessage{Job: key, Stop: true}},
			}}
			if got := c.mergeMarks(part); got != "xx." {
				c.t.Errorf("with %d bytes, a send, a signal and a stop get %q", free, got)
			}
			stop := &fsmpb.SignalMessage{Queue: "q", Job: &fsmpb.Receipt{Number: c.receipts[i].Number}, Stop: true}
			c.propose(1, &fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: stop}})
			// An older node forwards its sends without a check.
			if _, err := c.nodes[1].proposeAlone(c.t.Context(), sendCommand("q", "job")); !errcode.Has(err, CodeDiskLow) {
				c.t.Errorf("with %d bytes, the leader responds to a send with %v", free, err)
			}
		}
	})
}

func TestFullDisksRejectSingleOperations(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reserve, free uint64
		jobBytes      int
		want          string
	}{
		{1_000_000, 300_000, 5_000, "......."},
		{1_000_000, 200_000, 5_000, "x.x...."},
		{1_000_000, 200_000, 1_000, "......."},
		{1_000_000, 100_000, 1, "x.x.x.x"},
		{50 << 30, 257 << 20, 5_000, "......."},
		{50 << 30, 255 << 20, 5_000, "x.x...."},
		{50 << 30, 127 << 20, 5_000, "x.x.x.x"},
	} {
		free, want := test.free, test.want
		withReserve(t, test.reserve, func(c *fullCluster) {
			c.leave(free)
			message, r := messageOfSize(test.jobBytes), c.receipts
			call := &fsmpb.Wait{Kind: fsmpb.StepKind_CALL, Name: "call", Queue: "q", Children: []*fsmpb.NewMessage{message}}
			part := &fsmpb.Part{Queue: "q", Operations: []*fsmpb.Operation{
				{Delete: r[0], FollowUps: []*fsmpb.QueuedMessage{{Queue: "q", Message: message}}},
				{Delete: r[1]},
				{Return: &fsmpb.MessageReturn{Receipt: r[2], Wait: call}},
				{Return: &fsmpb.MessageReturn{Receipt: r[3], Error: "failed"}},
				{Change: c.step(4, 1)},
				{Change: &fsmpb.VisibilityChange{Receipt: r[5], VisibilityTimeoutS: 60}},
				{Delete: r[6], Result: largeText},
			}}
			if got := c.mergeMarks(part); got != want {
				c.t.Errorf("with %d bytes, the operations get %q, want %q", free, got, want)
			}
			batch := &fsmpb.DeleteMessage{Queue: "q", Receipts: r[7:], Results: []string{largeText, "small", largeText}}
			got := ""
			for _, err := range c.propose(1, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: batch}}).GetDelete().Errors {
				got += diskMarks[err.Code]
			}
			if got != want[4:] {
				c.t.Errorf("with %d bytes, the batch gets %q, want %q", free, got, want[4:])
			}
		})
	}
}

func TestFullDisksStopOnlyGrowingQueues(t *testing.T) {
	t.Parallel()
	withFillingDisks(t, func(c *fullCluster) {
		expect := func(when, queue string, want int) {
			c.t.Helper()
			if got := len(c.receive(1, queue, 1, time.Second)); got != want {
				c.t.Errorf("%s, %s delivers %d jobs", when, queue, got)
			}
		}
		c.leave(200_000)
		c.propose(1, changeCommand(admin, c.step(0, 100)))
		_, _ = c.proposeWithin(1, changeCommand(&fsmpb.Principal{User: 99}, c.step(1, 50_000)), time.Second)
		expect("after a small step, and a large one of a stranger", "q", 1)
		c.propose(1, changeCommand(admin, c.step(1, 50_000)))
		expect("after a large step", "q", 0)
		expect("after a large step", "other", 1)
		for queue, code := range map[string]string{"q": errcode.QueueExists, "new": CodeDiskLow} {
			create := createQueueCommand(queue)
			create.GetCreateQueue().Settings.Tags = []*fsmpb.Tag{{Name: "a", Value: largeText}}
			if _, err := c.proposeWithin(1, create, time.Second); !errcode.Has(err, code) {
				c.t.Errorf("the creation of %s gets %v, want %s", queue, err, code)
			}
		}
		c.leave(210_000)
		expect("when space returns", "q", 1)
	})
}

func TestSchedulesWaitForDiskSpace(t *testing.T) {
	t.Parallel()
	withFillingDisks(t, func(c *fullCluster) {
		c.createQueue(0, "ticks")
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: &fsmpb.Schedule{
			Name: "s", Queue: "ticks", Cron: "0 0 1 6 *", TimeZone: "UTC", Message: sendOperation(0).Send,
			NextMs: time.Now().Add(6 * time.Second).UnixMilli(),
		}}}})
		for want, free := range []uint64{200_000, roomy} {
			c.leave(free)
			if got := c.receive(0, "ticks", 10, 5*time.Second); len(got) != want {
				c.t.Errorf("with %d bytes, the schedule has sent %d messages", free, len(got))
			}
		}
	})
}
