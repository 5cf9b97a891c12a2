package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

var largeText = strings.Repeat("x", 1_000)

// fullCluster has leased and ready jobs in the queue q.
type fullCluster struct {
	*virtualCluster
	disks    *testDisks
	receipts []*fsmpb.Receipt
}

func withFillingDisks(t *testing.T, test func(*fullCluster)) { withReserve(t, 1_000_000, test) }

func withReserve(t *testing.T, bytes uint64, test func(*fullCluster)) {
	disks := newTestDisks()
	virtual(t, "wal", 3, func(c *Config) { disks.use(c); c.DiskReserve.Bytes = bytes }, func(v *virtualCluster) {
		c := &fullCluster{virtualCluster: v, disks: disks}
		c.lead(0)
		for _, queue := range []string{"q", "other"} {
			c.createQueue(0, queue)
			for range 20 {
				c.send(0, queue, "job")
			}
		}
		result, err := c.nodes[0].Receive(c.t.Context(), receiveCommand("q", 10), 0)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, d := range result.GetReceive().Deliveries {
			c.receipts = append(c.receipts, &fsmpb.Receipt{Queue: result.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery})
		}
		test(c)
	})
}

func (c *fullCluster) leave(bytes uint64) {
	for i := range c.disks.free {
		c.disks.free[i].Store(bytes)
	}
	time.Sleep(4 * time.Second)
}

func (c *fullCluster) step(job, bytes int) *fsmpb.VisibilityChange {
	step := &fsmpb.Step{Name: "a", Value: strings.Repeat("x", bytes)}
	return &fsmpb.VisibilityChange{Receipt: c.receipts[job], VisibilityTimeoutS: 60, Step: step}
}

func changeCommand(by *fsmpb.Principal, changes ...*fsmpb.VisibilityChange) *fsmpb.Command {
	return &fsmpb.Command{Principal: by, Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: "q", Changes: changes}}}
}

func messageOfSize(bytes int) *fsmpb.NewMessage {
	return sendCommand("q", strings.Repeat("x", bytes)).GetSendMessage().Messages[0]
}

var diskMarks = map[string]string{"": ".", CodeDiskLow: "x"}

// mergeMarks applies operations through a follower, and returns one of diskMarks for each.
func (c *fullCluster) mergeMarks(part *fsmpb.Part) string {
	done := make(chan string, 1)
	c.nodes[1].Merge(admin, part, false, time.Now().Add(time.Second), func(results []*fsmpb.OperationResult, _ bool, _ *fsm.Error) {
		got := ""
		for _, result := range results {
			got += diskMarks[result.Error.GetCode()]
		}
		done <- got
	})
	return <-done
}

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
			if _, err := c.nodes[1].proposeAlone(c.t.Context(), sendCommand("q", "job")); !fsm.HasCode(err, CodeDiskLow) {
				c.t.Errorf("with %d bytes, the leader responds to a send with %v", free, err)
			}
		}
	})
}

func TestFullDisksStopARunawayOfSmallJobs(t *testing.T) {
	t.Parallel()
	withFillingDisks(t, func(c *fullCluster) {
		finish := func(receipts []*fsmpb.Receipt) string {
			part := &fsmpb.Part{Queue: "q"}
			next := &fsmpb.QueuedMessage{Queue: "q", Message: messageOfSize(1_500)}
			for _, r := range receipts {
				part.Operations = append(part.Operations, &fsmpb.Operation{Delete: r, FollowUps: []*fsmpb.QueuedMessage{next, next}})
			}
			return c.mergeMarks(part)
		}
		c.leave(200_000) // each queue can send 7,812 bytes
		if got := finish(c.receipts[:4]); got != "..xx" {
			c.t.Errorf("the deletes get %q", got)
		}
		if len(c.receive(1, "q", 1, time.Second)) != 1 {
			c.t.Error("the queue has stopped delivering")
		}
		c.leave(210_000)
		if got := finish(c.receipts[2:4]); got != ".." {
			c.t.Errorf("when space returns, the deletes get %q", got)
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
		for queue, code := range map[string]string{"q": fsm.CodeQueueExists, "new": CodeDiskLow} {
			create := createQueueCommand(queue)
			create.GetCreateQueue().Settings.Tags = []*fsmpb.Tag{{Name: "a", Value: largeText}}
			if _, err := c.proposeWithin(1, create, time.Second); !fsm.HasCode(err, code) {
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

func TestLowDisksDropOutput(t *testing.T) {
	t.Parallel()
	withFillingDisks(t, func(c *fullCluster) {
		renewal := func(offset uint64, text string) *fsmpb.VisibilityChange {
			return &fsmpb.VisibilityChange{Receipt: c.receipts[0], VisibilityTimeoutS: 60, Output: &fsmpb.Output{Offset: offset, Text: []byte(text)}}
		}
		c.leave(400_000)
		c.propose(1, changeCommand(admin, renewal(0, "one")))
		if got := c.mergeMarks(&fsmpb.Part{Queue: "q", Operations: []*fsmpb.Operation{{Change: renewal(3, "two")}}}); got != "." {
			c.t.Errorf("a renewal with output gets %q", got)
		}
		c.leave(roomy)
		c.propose(1, changeCommand(admin, renewal(6, "three")))
		peek := &fsmpb.PeekMessages{Queue: "q", Number: c.receipts[0].Number, OutputAfter: new(uint64)}
		found, err := c.nodes[1].Read(c.t.Context(), &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}})
		if chunks := found.GetPeek().GetOutput(); len(chunks) != 1 || string(chunks[0].Text) != "three" || chunks[0].End != 11 {
			c.t.Errorf("the output is %v, %v", chunks, err)
		}
	})
}
