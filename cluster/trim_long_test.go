//go:build long

package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Free bytes of testDisks, whose reserve is 5 GiB. tight is below half of it.
const (
	justLow = 4 << 30
	veryLow = 3 << 30
)

// sendUntil sends messages through all nodes until a condition holds. None may be rejected.
func (c *virtualCluster) sendUntil(what string, condition func() bool) {
	c.t.Helper()
	for i, began := 0, time.Now(); !condition(); i++ {
		if time.Since(began) > time.Minute {
			c.t.Fatalf("waited a minute for %s", what)
		}
		c.send(i%len(c.nodes), "q", "job")
		time.Sleep(diskInterval)
	}
}

func TestFinishedJobsAreTrimmedWhileMostDisksAreLow(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		jobs := c.finishJobs(100)
		disks.free[2].Store(tight)
		c.sendUntil("time to pass", after(2*trimPause))
		if left := c.finishedJobs(); left != 100 {
			c.t.Fatalf("%d of 100 jobs are left while one of three disks is low", left)
		}

		disks.free[1].Store(justLow)
		c.sendUntil("a trim", func() bool { return c.finishedJobs() < 100 })
		c.sendUntil("time to pass", after(trimPause/3))
		disks.free[1].Store(roomy)
		c.sendUntil("time to pass", after(2*trimPause))
		for i, n := range c.nodes {
			if left := n.FSM().FinishedJobs(); left != 75 {
				c.t.Errorf("%s has %d of 100 jobs after one trim", name(i), left)
			}
		}
		c.wantResponse(errcode.MessageNotFound, atOnce, c.startWait(c.t.Context(), 1, waitForJob(jobs[24])))
		c.wantResponse("CANCELLED", atOnce, c.startWait(c.t.Context(), 1, waitForJob(jobs[25])))
	})
}

func TestSendsFailIfTrimmingFreesNothing(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		c.finishJobs(10)
		began := time.Now()
		disks.setAll(veryLow)
		c.sendUntil("all jobs to go", func() bool { return c.finishedJobs() == 0 })
		between(c.t, "the last job goes", time.Since(began), 0, 2*trimPause)
		c.sendUntil("time to pass", after(trimGrace-4*diskInterval))
		time.Sleep(6 * diskInterval)
		c.wantSendsRejected()
	})
}

func TestSparedJobsDoNotProlongTheGrace(t *testing.T) {
	t.Parallel()
	disks := newTestDisks()
	virtual(t, "bolt", 3, disks.use, func(c *virtualCluster) {
		c.finishJobs(1)
		c.send(0, "q", strings.Repeat("x", 50_000))
		time.Sleep(2 * diskInterval)
		disks.setAll(veryLow)
		c.sendUntil("time to pass", after(trimGrace-4*diskInterval))
		time.Sleep(8 * diskInterval)
		c.wantSendsRejected()
		if c.finishedJobs() != 1 {
			c.t.Error("the finished job was not spared")
		}
	})
}
