package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// modelTie is what a parent knows of a child that is bound or has failed. It does not
// know where the child is, so the model searches all queues.
type modelTie struct {
	record     *fsmpb.Step // of the child's item; nil: there is none yet
	failedIn   string
	deliveries uint32 // of the parent when the child failed
	began      bool
}

func (m *model) tie(q *modelQueue, parent, child *modelMessage, tie *modelTie) {
	if parent.ties == nil {
		parent.ties = map[uint64]*modelTie{}
	}
	parent.ties[child.number] = tie
	m.relativeArrives(q, parent)
}

// tieOf returns the parent of a child and what it knows. Both can be nil.
func (m *model) tieOf(child *modelMessage) (*modelMessage, *modelTie) {
	if child.parent != nil {
		if _, parent := m.locate(child.parent.number); parent != nil {
			return parent, parent.ties[child.number]
		}
	}
	return nil, nil
}

// relativeArrives gives a queue the IDs of the timers that its purge will need.
func (m *model) relativeArrives(q *modelQueue, x *modelMessage) {
	if x.isAwaited() && q.purgeIDs[0] == 0 {
		q.purgeIDs[0] = m.newID()
	}
	if len(x.ties) > 0 && q.purgeIDs[1] == 0 {
		q.purgeIDs[1] = m.newID()
	}
}

// purgeRelatives leaves the children in a queue to one timer, and the parents to another.
func (m *model) purgeRelatives(q *modelQueue) {
	children, parents := q.purgeIDs[0], q.purgeIDs[1]
	for _, x := range q.messages {
		if x.isAwaited() {
			m.purged[children] = append(m.purged[children], func() { m.childEnds(nil, x, "", "cancelled") })
		}
		if len(x.ties) > 0 {
			m.purged[parents] = append(m.purged[parents], func() { m.parentEnds(x) })
		}
	}
	for i, id := range q.purgeIDs {
		if len(m.purged[id]) > 0 {
			m.due[store.Due{At: m.now, Kind: store.DueOrphans, Owner: id}] = true
			q.purgeIDs[i] = 0
		}
	}
}

// purgedDue handles the purged jobs of one turn. After a full turn, it looks again.
func (m *model) purgedDue(id uint64) int {
	n := min(len(m.purged[id]), m.budget.duePerTurn)
	for _, handle := range m.purged[id][:n] {
		handle()
	}
	if m.purged[id] = m.purged[id][n:]; n == m.budget.duePerTurn {
		m.due[store.Due{At: m.now, Kind: store.DueOrphans, Owner: id}] = true
	}
	return n
}

// parentEnds leaves the children of a job to a timer.
func (m *model) parentEnds(x *modelMessage) {
	if len(x.ties) > 0 {
		m.parents[x.number] = x
		m.due[store.Due{At: m.now, Kind: store.DueFamily, Owner: x.number}] = true
	}
}

// familyDue releases the children of one turn.
func (m *model) familyDue(parent *modelMessage) int {
	numbers := slices.Sorted(maps.Keys(parent.ties))
	released := 0
	for m.withdrawn = 0; released < len(numbers) && released+m.withdrawn < m.budget.duePerTurn; released++ {
		m.release(parent, numbers[released])
	}
	m.parentEnds(parent)
	return released + m.withdrawn
}

// modelReport is the end of a child, which its parent learns after the command.
type modelReport struct {
	child         *modelMessage
	value, reason string
	ranIn         string // empty: it was purged
	isLate        bool   // the child has reported its death before
	isUnseen      bool   // it was never delivered
	isTechnical   bool   // nobody has decided on its death
}

// childEnds reports the end of a child in q, which is nil after a purge. Without a reason, the child
// has succeeded.
func (m *model) childEnds(q *modelQueue, x *modelMessage, value, reason string) {
	if x.parent == nil {
		return
	}
	r := modelReport{x, value, reason[:min(len(reason), 512)], cmp.Or(x.source, m.nameOf(q)), x.parent.knows, q != nil && x.deliveries == 0 && reason != "dead", false}
	if !r.isLate || reason == "" && !x.cleanedUp {
		m.reports = append(m.reports, r)
	}
	x.parent.knows = true
}

// childDies reports the death of a job, if that is a child.
func (m *model) childDies(q *modelQueue, x *modelMessage, reason string, isTechnical bool) {
	isAwaited := x.isAwaited()
	if isAwaited && x.givenUp && isTechnical {
		reason, isTechnical = "cancelled", false
	}
	m.childEnds(q, x, "", reason)
	if isAwaited {
		m.note("a child dies without a decision", isTechnical)
		m.reports[len(m.reports)-1].isTechnical = isTechnical
	}
}

// tellParents runs after the timers and after each command.
func (m *model) tellParents() {
	for i := 0; i < len(m.reports); i++ { // a parent can end, and report to its own
		r := m.reports[i]
		switch q, x := m.locate(r.child.parent.number); {
		case x == nil:
		case r.isLate:
			m.correct(x, r)
		default:
			m.tell(q, x, r)
		}
	}
	m.reports, m.warnings, m.endingIn = nil, nil, nil
}

// reserved returns the bytes that a job keeps free for the failures of its open children.
func (x *modelMessage) reserved() int { return x.open * (len(x.waiting().GetName()) + 512) }

func (m *model) canGrow(x *modelMessage, bytes, reserved int) bool {
	_, used := x.used(false)
	_, most := m.limitsOf(x)
	return bytes <= 0 || used+bytes+reserved <= most
}

func (m *model) tell(q *modelQueue, x *modelMessage, r modelReport) {
	x.open--
	if r.reason == "cancelled" && x.wait.timedOut {
		r.reason = "timeout"
	}
	e := &fsmpb.Step{
		Kind: childEntry, Name: x.wait.name, Index: r.child.parent.index, Child: r.child.number,
		Value: r.value, Error: r.reason, Technical: r.isTechnical,
		NoEffect: r.isUnseen && x.commits() && x.commit().Name == x.wait.name,
	}
	tie, fits := cmp.Or(x.ties[e.Child], &modelTie{}), false
	if tie.record == nil {
		fits = m.hasRoom(x, 1, len(e.Name+e.Value+e.Error)+x.reserved())
		m.addEntry(x, e)
	} else {
		fits = m.canGrow(x, len(e.Value)-len(tie.record.Error), 0)
		x.entries[slices.Index(x.entries, tie.record)] = m.stamped(x, e)
	}
	if !fits {
		e.Technical = e.Technical || e.Error == ""
		e.Value, e.Error = "", "result_too_large"
	}

	delete(x.ties, e.Child)
	if e.Error != "" {
		tie.record, tie.failedIn, tie.deliveries = e, r.ranIn, x.deliveries
		tie.began = tie.began || r.child.began && r.ranIn != ""
		m.tie(q, x, r.child, tie)
	}
	if x.open == 0 {
		m.endCall(q, x)
	}
}

// correct replaces a failure by a late success. If a run has seen the failure, that waits for a retry.
func (m *model) correct(x *modelMessage, r modelReport) {
	tie := x.ties[r.child.number]
	if tie == nil || tie.failedIn != r.ranIn {
		return
	}
	e := tie.record
	seen := x.deliveries != tie.deliveries && e.VoidMs == 0
	m.note("a child succeeds before its parent sees its failure", !seen)
	m.note("a child succeeds after its parent has seen its failure", seen)
	switch {
	case seen && m.canGrow(x, len(r.value), x.reserved()):
		e.LateValue = &r.value
	case !seen && m.canGrow(x, len(r.value)-len(e.Error), x.reserved()):
		e.Value, e.Error, e.Technical, e.VoidMs, e.AtMs = r.value, "", false, 0, m.now
	default:
		return
	}
	delete(x.ties, r.child.number)
	m.reviewCommit(x)
}

// isInOrDiedIn reports whether a job is in a queue or its dead-letter queue.
func (m *model) isInOrDiedIn(name string, number uint64) bool {
	in, x := m.locate(number)
	q := m.queues[name]
	return x != nil && q != nil && (in == q || in == m.queues[q.settings.DeadLetterQueue])
}
