package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// A charge can time out after it has taken the money. If the handler then uses a second bank and
// commits, the first refund must not vanish. It must not run either, because the handler may have
// found the charge paid. So the commit stores that compensation as a dead job, and an operator decides.

// jobCommittedError is stored with the compensation, so it must be the same in every version.
const jobCommittedError = `job_committed: the job %s in %s has committed, although "%s" had not succeeded. ` +
	"Find out whether that step had an effect which the job does not need. If so, retry this compensation with force. " +
	"Otherwise delete it"

// commit ends the saga of a job whose commit has succeeded.
func (s *state) commit(q *queue, m *jobstate.Message) {
	if m.Compensations > 0 {
		for _, c := range s.heldJobs(q, m) {
			if c.canBeSent() && s.isInDoubt(q, m, c.entry.Name) {
				s.storeDead(q, m, c)
			}
		}
	}
	m.Commit()
}

// isInDoubt reports whether a step or call has not succeeded, and may still have had an effect. It
// had none if it has given up, or if all its children have given up before their first step.
func (s *state) isInDoubt(q *queue, m *jobstate.Message, name string) bool {
	saved := s.stepNamed(q, m, name)
	switch {
	case saved == nil:
		return true
	case saved.Kind == fsmpb.StepKind_STEP:
		return saved.Technical
	}
	hasFailed, mayHaveEffect := false, false
	for _, one := range s.itemsOf(q, m, saved) {
		e := one.outcome
		hasGivenUp := strings.HasPrefix(e.Error, "dead: ") && !e.Technical
		hasFailed = hasFailed || e.Error != ""
		mayHaveEffect = mayHaveEffect || !hasGivenUp || s.link(m.Number, e.Child).GetBegan()
	}
	return hasFailed && mayHaveEffect
}

// storeDead sends a compensation that is dead from the start.
func (s *state) storeDead(q *queue, m *jobstate.Message, c heldJob) {
	c.job.DelayS = new(uint32(0))
	s.sendCompensation(q, m, c, admission{neverExpires: true})
	sent := s.listed(c.to, c.entry.Child)
	s.leave(c.to, &sent)
	s.kill(c.to, &sent, fmt.Sprintf(jobCommittedError, jobid.Format(m.Number), q.Rec.Name, c.entry.Name))
}

// hadNoEffect reports whether no child of a failed commit was ever delivered, for example because
// their queue was paused until the call's timeout. The children of a repeated call look new, but
// their predecessors have run.
func (s *state) hadNoEffect(q *queue, m *jobstate.Message) bool {
	call := s.stepNamed(q, m, m.CommitName)
	for _, one := range s.itemsOf(q, m, call) {
		if !one.outcome.NoEffect {
			return false
		}
	}
	return call.RepeatedAfter == 0
}
