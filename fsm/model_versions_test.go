package fsm

import (
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// sight is what an operator relies on who acts on a job.
func (x *modelMessage) sight() string {
	entries := len(x.entries)
	if x.waiting().GetKind() == fsmpb.StepKind_CALL {
		entries = 0
	}
	place := x.place
	if place == "delayed" && x.wait == nil {
		place += fmt.Sprint(" since ", x.sinceMS)
	}
	committed := x.shownRollback().GetState() == jobstate.SagaCommitted
	return fmt.Sprintln(x.number, place, x.deliveries, x.replacedBy, x.stop != nil, x.shownRollback().GetCommit(), committed, entries)
}

// isFailure reports whether a retry takes a job.
func (x *modelMessage) isFailure() bool {
	if x.place == "leased" || x.isFinished() || x.wait != nil {
		return false
	}
	n := len(x.failures)
	return x.place == "dead" || x.source != "" || x.place == "delayed" && n > 0 && x.failures[n-1].Delivery == x.deliveries
}

// see remembers what the version of a peek stands for.
func (m *model) see(t *rapid.T, x *modelMessage, p *fsmpb.PeekedMessage) {
	if p.Failed != x.isFailure() || p.Version == "" {
		t.Fatalf("peek returned %v, the model has %+v", p, x)
	}
	if m.sights == nil {
		m.sights = map[string]string{}
	}
	if before, ok := m.sights[p.Version]; ok && p.Version != "" && before != x.sight() {
		t.Fatalf("the version %s stands for %q and %q", p.Version, before, x.sight())
	}
	m.sights[p.Version], x.seenVersion = x.sight(), p.Version
}

// unmetCondition returns why a return does not apply to a job, or "".
func (m *model) unmetCondition(x *modelMessage, version string, onlyFailed bool) string {
	switch {
	case version != "" && m.sights[version] != x.sight():
		return errcode.JobChanged
	case onlyFailed && !x.isFailure():
		return "wrong_state"
	}
	return ""
}

// addConditions lets an operator's return depend on what the last peek has shown, or on a failure.
func (m *model) addConditions(t *rapid.T, x *modelMessage, r *fsmpb.MessageReturn) {
	if rarely(t, "with conditions", 2) {
		r.Receipt.Version, r.OnlyFailed = x.seenVersion, !r.Rerun && rapid.Bool().Draw(t, "only a failure")
		r.Force = !r.Rerun && rarely(t, "force", 3)
	}
}
