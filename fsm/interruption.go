package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// In an interruptible queue, a stop needs no wait to take effect, and a replacement is a stop. What follows depends on the job:
//
//   - If it is leased, its worker learns of the stop with a heartbeat, and keeps the lease until the handler has exited. So the
//     job holds its key, its group and its parent for as long as it runs. Any end of that run but a delete or a wait cancels it.
//   - If it waits, the stop ends the wait as in other queues, and the clean-up is not interrupted.
//   - If it is between two runs, it is cancelled, because the next run would only be interrupted.
//
// Only the job's own queue decides this, so a parent cannot interrupt the work of another team.
//
// A saga must know what its children have done, or a refund could overtake its charge. So they and their own children are
// shielded: they follow the rules of other queues until somebody stops that very job.

// stopByReplacement is the reason for a job that a newer one has replaced.
const stopByReplacement = "replaced"

// shieldsChildren reports whether a call works for a saga. Its own options make its job one only after the call.
func (s *state) shieldsChildren(c *call) bool {
	return c.Rollback != nil || c.parent.IsSaga() || c.parent.Shielded
}

// endsAtOnce reports whether a stop cancels a job without its handler.
func endsAtOnce(m *jobstate.Message, q *queue) bool {
	return q.IsInterruptible(m) && (m.State == jobstate.Ready || m.State == jobstate.Delayed) && m.WaitsOn == jobstate.NoWait && m.Stop != jobstate.StopRecorded
}

// isInterruptedRun reports whether r ends the run of an interrupted job. r is nil if the lease has expired.
func isInterruptedRun(q *queue, m *jobstate.Message, r *fsmpb.MessageReturn) bool {
	return q.IsInterrupted(m) && !jobid.IsID(r.GetReceipt())
}

// markReplaced lets a job know the replacement that waits for its end, and stores its state.
func (s *state) markReplaced(q *queue, m *jobstate.Message, newer uint64) {
	if m.ReplacedBy = newer; q.IsInterruptible(m) && (m.State == jobstate.Leased || m.WaitsOn != jobstate.NoWait) {
		s.stopJob(q, m, jobstate.StopText(stopByReplacement, ""))
	} else {
		s.storeState(q, m)
	}
}
