package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// All runs of a job, and its children, are one job.

// inheritGroup gives a child or a follow-up job the group of its sender. In a FIFO queue, a group
// also means an order, and the subscribers of a topic have groups of their own.
func inheritGroup(sender *message, to *queue, n *fsmpb.NewMessage) {
	if n != nil && n.Group == "" && to != nil && !to.isFIFO() && !to.isTopic() {
		n.Group = sender.group
	}
}

func (q *queue) limitsGroups() bool {
	return q.rec.Settings.GetMaxLeasedPerGroup() > 0 || q.rec.Settings.GetMaxPerPeriodPerGroup() > 0
}

// A job that resumes after a wait must be delivered while a rate holds back new jobs. To find it
// without passing those, the ready messages have it above all priorities: a resuming job with the
// priority -9 has the rank 10, and one with 9 has 28. Queues without a rate keep their order,
// unless they have reached their quota.
const (
	resumeRank = 2*MaxPriority + 1
	maxRank    = MaxPriority + resumeRank
)

// rank returns the priority under which a ready message is listed.
func (m *message) rank() int8 {
	if m.resumes {
		return m.priority + resumeRank
	}
	return m.priority
}

func (q *queue) hasRate() bool {
	s := q.rec.Settings
	return s.GetMaxPerSecond() > 0 || s.GetMaxPerPeriod() > 0 || s.GetMaxPerPeriodPerGroup() > 0
}

// resumesFirst reports whether the end of a wait exempts a job from the rates and from a hold.
func (q *queue) resumesFirst() bool {
	return q.hasRate() || q.quota != nil && q.quota.wasReached
}

// canResume reports whether the next delivery of a queue is a job that resumes.
func (s *state) canResume(q *queue) bool {
	if q.rec.Steps.GetResuming() == 0 {
		return false
	}
	turn, ok := s.nextTurn(q)
	return ok && s.first(q, s.group(q, turn.Group)).priority > MaxPriority
}

// retriesFirst reports whether a retry resumes, so that no hold stops it. A rate counts each retry.
func (q *queue) retriesFirst(m *message) bool {
	return m.hasSteps() && !q.hasRate() && q.resumesFirst()
}

// keepOrder runs before a job of a FIFO queue gets ready. Only the oldest ready job of a group can
// resume, because any other would overtake it.
func (s *state) keepOrder(q *queue, m *message) {
	if !m.resumes && q.rec.Steps.GetResuming() == 0 {
		return
	}
	g := s.groupOf(q, m)
	if g.rec.Ready == 0 {
		return
	}
	switch first := s.first(q, g); {
	case first.number < m.ready().number:
		m.resumes = false
	case first.priority > MaxPriority:
		newer := s.messageOf(q, g, first)
		s.leaveGroup(q, &newer)
		newer.resumes = false
		q.rec.Steps.Resuming--
		s.enterGroup(q, &newer)
		s.storeState(q, &newer)
	}
}
