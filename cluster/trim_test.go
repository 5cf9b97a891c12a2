package cluster

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// finishJobs cancels jobs in the queue "q", and returns them from oldest to newest.
func (c *virtualCluster) finishJobs(count int) (jobs []*fsmpb.Receipt) {
	c.t.Helper()
	c.createKeepingQueue()
	send := sendCommand("q", "job")
	for range count - 1 {
		send.GetSendMessage().Messages = append(send.GetSendMessage().Messages, send.GetSendMessage().Messages[0])
	}
	first := c.propose(0, send).GetSend().First
	for i := range uint64(count) {
		jobs = append(jobs, &fsmpb.Receipt{Number: first + i})
	}
	cancel := finishCommand(nil)
	cancel.GetDeleteMessage().Receipts = jobs
	c.propose(0, cancel)
	return jobs
}

func (d *testDisks) setAll(free uint64) {
	for i := range d.free {
		d.free[i].Store(free)
	}
}

func (c *virtualCluster) finishedJobs() uint64 { return c.nodes[c.leader()].FSM().FinishedJobs() }

func after(d time.Duration) func() bool {
	began := time.Now()
	return func() bool { return time.Since(began) >= d }
}

func (c *virtualCluster) wantSendsRejected() {
	c.t.Helper()
	for i := range c.nodes {
		if err := trySend(c.testCluster, i); !errcode.Has(err, CodeDiskLow) {
			c.t.Errorf("a send through %s: %v, want %s", name(i), err, CodeDiskLow)
		}
	}
}

func TestSendsFailBelowHalfOfTheReserve(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		c.finishJobs(100)
		disks.setAll(tight)
		time.Sleep(3 * diskInterval)
		c.wantSendsRejected()
		if c.finishedJobs() == 0 {
			c.t.Error("no finished job is left, which is another reason to reject sends")
		}
	})
}
