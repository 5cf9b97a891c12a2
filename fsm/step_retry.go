package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A failed step, a timeout and a failed child are entries, so the handler would fail in the same way after a retry. If it has died of
// such an entry, the retry therefore makes the entry void. That must not happen after a later step or call: a job that has refunded
// an order would then ship it.

// blame records of which entry a job dies, if a retry can void it.
func (s *state) blame(q *queue, m *message, name string) {
	childFailed := false
	for position, e := range s.stepsBackward(q, m) {
		if e.VoidMs != 0 {
			continue
		}
		isNamed := e.Name == name
		childFailed = childFailed || isNamed && e.Kind == fsmpb.StepKind_CHILD && e.Error != ""
		isLast := e.Kind == fsmpb.StepKind_STEP || e.Kind == fsmpb.StepKind_CALL
		if isNamed && (e.Kind == fsmpb.StepKind_TIMEOUT || isLast && (e.Error != "" || childFailed)) {
			m.cause = position + 1
			return
		}
		if isLast {
			return
		}
	}
}

// voidCause voids the entry of which a job has died. With a call, it voids the failures of its children.
func (s *state) voidCause(q *queue, m *message) {
	if m.cause == 0 {
		return
	}
	for position, e := range s.stepsBackward(q, m) {
		isCause := position == m.cause-1
		if isCause || e.Kind == fsmpb.StepKind_CHILD && e.Error != "" && e.VoidMs == 0 {
			e.VoidMs = s.now
			s.batch.Set(store.StepKey(q.rec.Id, m.number, position), s.encode(e))
		}
		if isCause {
			break
		}
	}
	m.cause = 0
}
