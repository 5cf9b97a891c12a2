package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// These rules keep or report what the end of a job would lose silently.

func (m *model) advise(applies bool, code string, names ...string) {
	if applies {
		m.warn(code, names...)
	}
}

func (m *model) adviseKey(q *modelQueue, x *modelMessage, named *fsmpb.Receipt) {
	newer := q.find(x.replacedBy)
	hasTwo := named.Key != "" && newer != nil && newer.waitsFor == x.number
	m.advise(hasTwo, errcode.WarnKeyHasTwoJobs, jobid.Format(x.replacedBy))
}

// adviseIgnoredStop runs for a job that is done. A saga needs no clean-up from its children.
func (m *model) adviseIgnoredStop(q *modelQueue, x *modelMessage) {
	if !x.mustStop() || x.isSaga() || q.interrupts(x) {
		return
	}
	parent, _ := m.tieOf(x)
	isFound := parent != nil && (len(parent.ties) > 0 || m.isInOrDiedIn(x.parent.queue, parent.number))
	m.advise(!isFound || !parent.isSaga(), errcode.WarnStopIgnored)
}

// discard ends a child that its parent no longer needs.
func (m *model) discard(q *modelQueue, x *modelMessage) {
	if x.isSaga() {
		m.stop(q, x, "parent_ended", "")
	} else {
		m.note("a child whose clean-up has failed is cancelled", x.place == "dead" && x.stop != nil)
		m.finish(q, x, "cancelled", "")
	}
}

// addEndOfWait adds a timeout or a stop, with the other names of its wait if they fit.
func (m *model) addEndOfWait(x *modelMessage, e *fsmpb.Step) {
	wait := cmp.Or(x.wait, &modelWait{})
	e.OtherNames, e.ReplayMs = wait.others, wait.replayMS
	m.note("the end of a wait has its replay time", e.ReplayMs > 0)
	if !m.hasRoom(x, 0, recordBytes(e)) {
		e.OtherNames = nil
	}
	m.note("the end of a wait has its other names", len(e.OtherNames) > 0)
	m.addEntry(x, e)
}

// readsUpTo notes that a run has read its sends before the first one at these positions.
func (x *modelMessage) readsUpTo(unread []uint32) {
	for i, e := range x.entries {
		if wasSent(e) && (slices.Contains(unread, uint32(i+1)) || slices.Contains(x.unseen(), e)) {
			return
		}
		x.read = append(x.read, e)
	}
}

func (x *modelMessage) unreadSends() []*fsmpb.Step {
	return slices.DeleteFunc(slices.Clone(x.entries), func(e *fsmpb.Step) bool {
		return !wasSent(e) || !counts(e) || slices.Contains(x.read, e)
	})
}

// cancel ends a job for a producer or an operator. how can be nil.
func (m *model) cancel(q *modelQueue, x *modelMessage, how *fsmpb.Cancel, result string) {
	unread := x.unreadSends()
	m.advise(len(unread) > 0 && !how.GetKeepSignals(), errcode.WarnSendsDropped, fmt.Sprint(len(unread)))
	for _, member := range x.memberships() {
		if x.place == "leased" && member.end == "" {
			m.awaitQuiet(member.member)
		}
	}
	m.finish(q, x, "cancelled", result)
	if how.GetKeepSignals() {
		m.note("a cancel keeps unread sends", len(unread) > 0)
		m.bequeath(q, x, m.sent, unread)
	}
}
