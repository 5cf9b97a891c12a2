package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// All runs of a job, and its children, are one job.

// inheritGroup gives a child or a follow-up job the group of its sender. In a FIFO queue, a group
// also means an order, and the subscribers of a topic have groups of their own.
func inheritGroup(sender *jobstate.Message, to *queue, n *fsmpb.NewMessage) {
	if n != nil && n.Group == "" && to != nil && !to.IsFIFO() && !to.IsTopic() {
		n.Group = sender.Group
	}
}

func (q *queue) limitsGroups() bool {
	return q.Rec.Settings.GetMaxLeasedPerGroup() > 0 || q.Rec.Settings.GetMaxPerPeriodPerGroup() > 0
}

func (q *queue) hasRate() bool {
	s := q.Rec.Settings
	return s.GetMaxPerSecond() > 0 || s.GetMaxPerPeriod() > 0 || s.GetMaxPerPeriodPerGroup() > 0
}

// resumesFirst reports whether the end of a wait exempts a job from the rates and from a hold.
func (q *queue) resumesFirst() bool {
	return q.hasRate() || q.Quota != nil && q.Quota.WasReached
}

// canResume reports whether the next delivery of a queue is a job that resumes.
func (s *state) canResume(q *queue) bool {
	if q.Rec.Steps.GetResuming() == 0 {
		return false
	}
	turn, ok := s.nextTurn(q)
	return ok && s.first(q, s.group(q, turn.Group)).Priority > limits.MaxPriority
}

// retriesFirst reports whether a retry resumes, so that no hold stops it. A rate counts each retry.
func (q *queue) retriesFirst(m *jobstate.Message) bool {
	return m.HasSteps() && !q.hasRate() && q.resumesFirst()
}

// keepOrder runs before a job of a FIFO queue gets ready. Only the oldest ready job of a group can
// resume, because any other would overtake it.
func (s *state) keepOrder(q *queue, m *jobstate.Message) {
	if !m.Resumes && q.Rec.Steps.GetResuming() == 0 {
		return
	}
	g := s.groupOf(q, m)
	if g.Rec.Ready == 0 {
		return
	}
	switch first := s.first(q, g); {
	case first.Number < m.Ready().Number:
		m.Resumes = false
	case first.Priority > limits.MaxPriority:
		newer := s.messageOf(q, g, first)
		s.leaveGroup(q, &newer)
		newer.Resumes = false
		q.Rec.Steps.Resuming--
		s.enterGroup(q, &newer)
		s.storeState(q, &newer)
	}
}
