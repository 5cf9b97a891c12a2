package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestRollbacksBeyondTheBudgetOfAnEntryComplete(t *testing.T) {
	const jobs, perEntry = 25, 10
	for state, end := range map[string]*fsmpb.MessageReturn{
		"ready": {}, "dead": {Dead: true}, "leased": nil,
		"waiting": {Wait: &fsmpb.Wait{Kind: signalEntry, Name: "approval"}},
	} {
		t.Run(state, func(t *testing.T) {
			d := newDriver(t, t.TempDir())
			defer d.close()
			d.fsm.state.budget.moved = perEntry
			create := createQueue("q")
			create.GetCreateQueue().Settings.Workflow = 1
			d.apply(create, createQueue("refunds"), send("q", jobs))
			var stops []*fsmpb.Command
			for _, r := range receiptsOf(d.apply(receiveSagas("q", jobs))[0].GetReceive()) {
				d.apply(tryWith("q", r, "charge", onRollback("refunds", fmt.Sprint(r.Number))))
				if end != nil {
					end.Receipt = r
					d.apply(returnJobs("q", end))
				}
				stops = append(stops, stopByID("q", r.Number))
			}
			d.apply(stops...)
			if end == nil { // all leases expire together
				d.now += 60_000
				d.apply(tick())
			}
			for _, want := range []uint64{perEntry, 2 * perEntry, jobs, jobs} {
				sent, left := d.fsm.state.queues["refunds"].Length(), d.fsm.state.queues["q"].Length()
				if sent != want || left != jobs-want || left > 0 && d.fsm.NextDue() > d.now {
					t.Fatalf("%d refunds are sent, want %d. %d jobs are left, with a timer in %d ms",
						sent, want, left, d.fsm.NextDue()-d.now)
				}
				checkState(t, d.fsm)
				if got := d.apply(receiveSagas("q", jobs))[0].GetReceive().Deliveries; len(got) > 0 {
					t.Fatalf("stopped jobs run again: %v", got)
				}
			}
		})
	}
}
