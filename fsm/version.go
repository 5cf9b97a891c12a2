package fsm

import (
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// An operator looks at a job, decides, and acts some time later. The action can carry the version
// that the peek has shown, and has no effect if the job has moved on. The version is computed from
// the state of the job, so workers pay nothing for it.

// version returns the stage of a job, and the number of its entries. A renewed lease changes
// neither, nor does a child that reports to a parent which still waits.
func (m *message) version() string {
	entries := m.entries
	if m.waitsOn == onChildren {
		entries = 0
	}
	return fmt.Sprintf("%s-%d", m.stage(), entries)
}

// stage changes with the state of a job, its stop and its commit. Each receive, and each return by
// an operator, counts as a delivery. So a job that is edited, or waits again, has another stage.
func (m *message) stage() string {
	h := fnv.New64a()
	fmt.Fprintln(h, m.number, int32(m.state), m.deliveries, m.replacedBy, m.stop != noStop, m.commitName, m.phase == sagaCommitted)
	if m.state == delayed && m.waitsOn == noWait { // an edit that keeps the job's time is no delivery
		fmt.Fprintln(h, m.since)
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// changedSince returns an error if a receipt has a version that the job has left.
func (m *message) changedSince(r *fsmpb.Receipt) *fsmpb.Error {
	if seen := r.GetVersion(); seen != "" && seen != m.version() {
		return m.rejectIn(CodeJobChanged)
	}
	return nil
}

// movedOnSince is changedSince for a stop or a signal. They interrupt no step, so new entries do
// not matter to them. Otherwise nobody could stop a job that saves many steps.
func (m *message) movedOnSince(r *fsmpb.Receipt) *fsmpb.Error {
	if seen := r.GetVersion(); seen != "" && !strings.HasPrefix(seen, m.stage()+"-") {
		return m.rejectIn(CodeJobChanged)
	}
	return nil
}

// rejectIn returns an error that names the state of the job.
func (m *message) rejectIn(code string) *fsmpb.Error {
	return &fsmpb.Error{Code: code, Queue: strings.ToLower(m.state.String())}
}

// awaitsRetry reports whether a job is a failure: dead, an idle dead letter, or in its back-off.
// A retry of any other job would start it early, end its wait, or run it twice at once.
func (m *message) awaitsRetry(failures []*fsmpb.Failure) bool {
	backsOff := m.state == delayed && len(failures) > 0 && failures[len(failures)-1].Delivery == m.deliveries
	return m.state <= dead && m.state != leased && m.waitsOn == noWait && (m.hasDied() || backsOff)
}

// checkConditions returns an error unless the job is as an operator's return expects it.
func (s *state) checkConditions(q *queue, m *message, r *fsmpb.MessageReturn) *fsmpb.Error {
	err := m.changedSince(r.Receipt)
	if err == nil && r.OnlyFailed && len(r.Redo) == 0 && !m.awaitsRetry(s.failures(q, m)) { // checkRedo is stricter
		return m.rejectIn(CodeNotFailed)
	}
	return err
}
