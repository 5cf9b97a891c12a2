package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A failed step, a timeout, a failed child and a signal that the handler cannot read are entries, so it would fail in the same way
// after a retry. If it has died of such an entry, the retry therefore makes the entry void. That must not happen after a later step
// or call: a job that has refunded an order would then ship it. Steps that have failed one after another are voided together.

// blame records of which entry a job dies, if a retry can void it.
func (s *state) blame(q *queue, m *message, r *fsmpb.MessageReturn) {
	if r.FailedSignal != 0 {
		s.blameSignal(q, m, r)
		return
	}
	childFailed, stepFailed := false, false
	for position, e := range s.stepsBackward(q, m) {
		if e.VoidMs != 0 {
			continue
		}
		isNamed, isStep := e.Name == r.FailedStep, e.Kind == fsmpb.StepKind_STEP
		childFailed = childFailed || isNamed && e.Kind == fsmpb.StepKind_CHILD && e.Error != ""
		isLast := isStep || e.Kind == fsmpb.StepKind_CALL
		switch {
		case isNamed && (e.Kind == fsmpb.StepKind_TIMEOUT || isLast && (e.Error != "" || childFailed)):
			if isStep || !stepFailed {
				m.cause = position + 1
			}
			return
		case isStep && e.Error != "":
			stepFailed = true
		case isLast:
			return
		}
	}
}

// blameSignal ignores later steps. A signal can come early, so only the worker knows whether the job was past its wait.
func (s *state) blameSignal(q *queue, m *message, r *fsmpb.MessageReturn) {
	if r.FailedSignal > uint32(m.entries) {
		return
	}
	cause := uint16(r.FailedSignal)
	if e := s.step(q, m, cause-1); e.Kind == fsmpb.StepKind_SIGNAL && e.Name == r.FailedStep && e.VoidMs == 0 {
		m.cause = cause
	}
}

// voidCause voids the entry of which a job has died. With a call, it voids the failures of its children, and with a step,
// the failed steps after it.
func (s *state) voidCause(q *queue, m *message) {
	if m.cause == 0 {
		return
	}
	kind := s.step(q, m, m.cause-1).Kind
	for position, e := range s.stepsBackward(q, m) {
		isCause := position == m.cause-1
		goesWithIt := kind == fsmpb.StepKind_CALL && e.Kind == fsmpb.StepKind_CHILD || kind == fsmpb.StepKind_STEP && e.Kind == kind
		if isCause || goesWithIt && e.Error != "" && e.VoidMs == 0 {
			e.VoidMs = s.now
			s.batch.Set(store.StepKey(q.rec.Id, m.number, position), s.encode(e))
		}
		if isCause {
			break
		}
	}
	m.cause = 0
}
