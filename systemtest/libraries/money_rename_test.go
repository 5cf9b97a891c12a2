//go:build system

package libraries

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// renameAndRevert runs only the version with a renamed step, until that has held a job. Then both
// workers get the second version, which can replay the jobs of the first one, too.
func (d *badDay) renameAndRevert() {
	d.endWorker(0, syscall.SIGTERM)
	d.endWorker(1, syscall.SIGTERM)
	d.startWorker(0, d.versions.renamed)
	harness.EventuallyWithin(d.t, time.Minute, "the renamed step holds a job", func() error {
		if len(d.messages(d.t, checkoutQueue, client.Filter{State: "dead", Error: "code_changed"})) > 0 {
			return nil
		}
		d.retryDead() // in case no other job is left to replay
		return errors.New("no job has died of code_changed")
	})
	d.endWorker(0, syscall.SIGTERM)
	d.startWorker(0, d.versions.second)
	d.startWorker(1, d.versions.second)
}

// beganUnderRename reports whether a job has saved the renamed step. The reverted code can hold
// such a job, so the operator rolls it back.
func (d *badDay) beganUnderRename(job client.Peeked) bool {
	job, err := d.admin.PeekOne(d.t.Context(), checkoutQueue, client.ByID(job.MessageID))
	must(d.t, err)
	return slices.ContainsFunc(job.Steps, func(s client.StepEntry) bool { return s.Name == "pay" })
}

// requireMuteChargesHeld checks that a bank that never responds has cancelled no order by itself.
func (d *badDay) requireMuteChargesHeld() {
	held := 0
	for order, a := range d.services.accounts() {
		_, isStopped := d.withdrawn.Load(order)
		switch {
		case isStopped || !strings.HasSuffix(order, "charge-mute"):
		case a.refunds > 0:
			d.t.Errorf("%s is refunded, although nobody has decided that", order)
		default:
			held++
		}
	}
	if held == 0 {
		d.t.Error("no order is held after its charge has used up the attempts")
	}
}
