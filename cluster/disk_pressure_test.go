package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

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
	c.nodes[1].Merge(admin, part, false, time.Now().Add(time.Second), func(results []*fsmpb.OperationResult, _ bool, _ *errcode.Error) {
		got := ""
		for _, result := range results {
			got += diskMarks[result.Error.GetCode()]
		}
		done <- got
	})
	return <-done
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
