package console

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// A page shows a value up to maxInlineBytes in its row, and folds a longer one, of which it has maxEntryBytes.
	maxInlineBytes = 100
	maxEntryBytes  = 2 << 10
	// maxUnfolded is the number of children that a call shows without a click.
	maxUnfolded = 5
)

// entry is an entry of a job with durable steps.
type entry struct {
	*fsmpb.Step
	Position int
	Download string // address of the whole value
}

// IsShort reports whether the value fits into a row.
func (e *entry) IsShort() bool { return len(e.Value) <= maxInlineBytes }

// IsCut reports whether Start lacks a part of the value.
func (e *entry) IsCut() bool { return len(e.Value) > maxEntryBytes }

// Start returns as much of the value as a page shows. A job can have hundreds of them.
func (e *entry) Start() string { return clip(maxEntryBytes, e.Value) }

// child is a job that a call has sent.
type child struct {
	ID, Link string
	Outcome  *entry // nil: it has not reported its end
}

// State returns open, failed or done.
func (c child) State() string {
	switch {
	case c.Outcome == nil:
		return "open"
	case c.Outcome.Error != "":
		return "failed"
	}
	return "done"
}

// children are those of one call. The failed ones come first, and the others in the order of their items.
type children []child

// IsFew reports whether a page shows them without a click.
func (all children) IsFew() bool { return len(all) <= maxUnfolded }

// Summary returns a text such as "17 done, 1 failed and 2 open".
func (all children) Summary() string {
	counts := map[string]int{}
	for _, c := range all {
		counts[c.State()]++
	}
	var parts []string
	for _, state := range []string{"done", "failed", "open"} {
		if counts[state] > 0 {
			parts = append(parts, number(counts[state])+" "+state)
		}
	}
	return list(parts, "and")
}

// HasSteps reports whether the job has entries, waits for its first one, or has restarted.
func (m *message) HasSteps() bool { return m.StepCount > 0 || m.Waiting != nil || m.Restarts > 0 }

// SavedSteps counts the steps that are not void.
func (m *message) SavedSteps() (n int) {
	for _, e := range m.Steps {
		if e.Kind == fsmpb.StepKind_STEP && e.VoidMs == 0 {
			n++
		}
	}
	return n
}

// Calls returns a text such as "4 calls with 33 children". It is empty if the job has made none.
func (m *message) Calls() string {
	calls, children := 0, 0
	for _, e := range m.Steps {
		if e.Kind == fsmpb.StepKind_CALL && e.VoidMs == 0 {
			calls, children = calls+1, children+len(e.Children)
		}
	}
	if calls == 0 {
		return ""
	}
	return count(calls, "call") + " with " + plural(children, "child", "children")
}

// HasRecovered reports whether the job has saved a step or begun a wait since its last failure.
func (m *message) HasRecovered() bool {
	n := len(m.Failures)
	return m.Waiting != nil || n > 0 && slices.ContainsFunc(m.Steps, func(e *fsmpb.Step) bool {
		return e.Kind != fsmpb.StepKind_SIGNAL && e.AtMs > m.Failures[n-1].FailedMs
	})
}

// isRetried reports whether a retry has voided an entry. A peek also shows an entry as void while
// a dead-letter queue hides it. A commit is void if it had no effect.
func isRetried(e *fsmpb.Step) bool {
	return e.VoidMs != 0 && e.VoidMs != e.HiddenMs && e.Kind != fsmpb.StepKind_COMMIT
}

// isVoidedAfter reports whether a retry has voided an entry between the failure i and the next one. The job had died of that entry.
func (m *message) isVoidedAfter(i int) bool {
	return slices.ContainsFunc(m.Steps, func(e *fsmpb.Step) bool {
		return isRetried(e) && e.VoidMs >= m.Failures[i].FailedMs && (i+1 == len(m.Failures) || e.VoidMs < m.Failures[i+1].FailedMs)
	})
}

// Awaited says what a job waits for: names, or "3 of 20 children". It is empty if the job does not wait.
func (m *message) Awaited() string {
	if w := m.Waiting; w.GetKind() == fsmpb.StepKind_CALL {
		return number(w.Open) + " of " + plural(w.Children, "child", "children")
	}
	return list(m.WaitNames(), "or")
}

// WaitNames returns the name of the job's wait, and those of other signals that end it.
func (m *message) WaitNames() []string {
	return append([]string{m.Waiting.GetName()}, m.Waiting.GetOtherNames()...)
}

// ParentLink returns the address of the job that has called this one.
func (m *message) ParentLink() string {
	parent := m.Message.GetParent()
	return link("/queue/message", "name", parent.GetQueue(), "id", shortID(parent.GetNumber()))
}

func (m *message) entryAt(position int) *entry {
	download := link("/body", "name", m.Queue.Name, "id", m.ID(), "entry", strconv.Itoa(position))
	return &entry{m.Steps[position], position, download}
}

// entrySteps returns the entries of a job in the order of their times. Children are part of their call.
func (m *message) entrySteps() (steps []step) {
	outcomes := map[uint64]*entry{}
	for i, e := range m.Steps {
		if e.Kind == fsmpb.StepKind_CHILD {
			outcomes[e.Child] = m.entryAt(i)
		}
	}
	for i, e := range m.Steps {
		if e.Kind == fsmpb.StepKind_CHILD {
			continue
		}
		if e.BeganMs != 0 {
			steps = append(steps, step{Ms: e.BeganMs, state: "delayed"})
		}
		s := entryStep(m.entryAt(i))
		if isSignal(e) {
			s.Text = m.aboutUnread(e) + s.Text
		}
		var woken []step
		if e.Kind == fsmpb.StepKind_CALL {
			s.Children, woken = childrenOf(e, outcomes)
		}
		steps = append(append(steps, s), woken...)
		if isRetried(e) {
			steps = append(steps, step{Ms: e.VoidMs, Class: "sent", Icon: "retry", Title: "Retried", Text: "to repeat", Who: e.Name, state: "ready"})
		}
	}
	markHeldSignals(steps)
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.Ms, b.Ms) })
	return steps
}

func entryStep(e *entry) step {
	s := step{Ms: e.AtMs, Entry: e, Who: e.By, state: "ready"}
	if e.By != "" {
		s.Text = "by"
	}
	waited := span(time.Duration(e.AtMs-e.BeganMs) * time.Millisecond)
	switch e.Kind {
	case fsmpb.StepKind_STEP:
		s.Class, s.Icon, s.Title, s.state = "done", "check", "Step", "leased"
		if e.Error != "" {
			s.Class, s.Icon, s.Title = "failed", "failed", "Step failed"
		}
		if e.Sent > 0 {
			s.Text = "(sent " + count(e.Sent, "job") + ") " + s.Text
		}
	case fsmpb.StepKind_COMPENSATION:
		s.Class, s.Icon, s.Title, s.state = "info", "retry", "On rollback", "leased"
	case fsmpb.StepKind_COMMIT:
		s.Class, s.Icon, s.Title, s.Text, s.state = "info", "right", "Commit", "begun "+s.Text, "leased"
	case fsmpb.StepKind_SLEEP:
		s.Class, s.Icon, s.Title, s.Text = "delayed", "schedule", "Waited", "for "+waited
	case fsmpb.StepKind_SIGNAL:
		s.Class, s.Icon, s.Title = "info", "signal", "Signal"
		if e.Sent > 0 {
			s.Text = "from a send " + s.Text
		}
	case fsmpb.StepKind_STOP:
		s.Class, s.Icon, s.Title = "warn", "cancelled", "Stopped at"
	case fsmpb.StepKind_TIMEOUT:
		s.Class, s.Icon, s.Title, s.Text = "warn", "expired", "Timed out", "after "+waited
	case fsmpb.StepKind_CALL:
		s.Class, s.Icon, s.Title, s.state = "info", "call", "Call", "delayed"
		s.Text, s.Who = "with "+plural(len(e.Children), "child", "children")+" in", e.Queue
	}
	return s
}

// childrenOf returns the children of a call, and the moment at which the last one has woken the job, if it has.
func childrenOf(call *fsmpb.Step, outcomes map[uint64]*entry) (_ children, woken []step) {
	var failed, others children
	lastMs, hasEnded := call.AtMs, true
	for _, number := range call.Children {
		c := child{shortID(number), link("/queue/message", "name", call.Queue, "id", shortID(number)), outcomes[number]}
		if c.Outcome != nil && c.Outcome.VoidMs != 0 && call.VoidMs == 0 {
			c.Outcome = nil // the repeated call has revived the child, whose next end overwrites this one
		}
		if c.State() == "failed" {
			failed = append(failed, c)
		} else {
			others = append(others, c)
		}
		if hasEnded = hasEnded && c.Outcome != nil; hasEnded {
			lastMs = max(lastMs, c.Outcome.AtMs)
		}
	}
	if hasEnded {
		woken = []step{{Ms: lastMs, state: "ready"}}
	}
	return append(failed, others...), woken
}

// withEntries puts the entries of a job between its other steps. Within a millisecond, the end of a wait precedes the next attempt,
// and all entries precede the end of an attempt.
func (m *message) withEntries(others []step) []step {
	all, entries := []step{others[0]}, m.entrySteps()
	for _, s := range others[1:] {
		for len(entries) > 0 && (entries[0].Ms < s.Ms || entries[0].Ms == s.Ms && (s.state != "leased" || entries[0].state == "ready")) {
			all, entries = append(all, entries[0]), entries[1:]
		}
		all = append(all, s)
	}
	return m.withWaitsForSignals(append(all, entries...))
}

// withWaitsForSignals guesses which signals have ended a wait, because the cluster does not record that. A signal changes nothing
// within a period whose end is known. Before any other one, the job counts as waiting since its previous step.
// It also does so before a stop at a wait, and before a rollback between two runs.
func (m *message) withWaitsForSignals(steps []step) (all []step) {
	isKnown := false
	for _, s := range steps {
		switch {
		case s.isWithoutWait && s.Entry.Kind == fsmpb.StepKind_SIGNAL:
			s.state = all[len(all)-1].state
		case s.isWithoutWait:
			isKnown = false
		case s.Entry != nil && (s.Entry.Ends == fsmpb.StepKind_SLEEP || s.Entry.Ends == fsmpb.StepKind_SIGNAL):
			all, isKnown = append(all, step{Ms: all[len(all)-1].Ms, state: "delayed"}), false
		case m.Rollback != nil && !isKnown && (s.state == "cancelled" || s.state == "dead") && all[len(all)-1].state == "leased":
			all = append(all, step{Ms: all[len(all)-1].Ms, state: "delayed"})
		case s.Entry == nil || s.Entry.Kind != fsmpb.StepKind_SIGNAL:
			continuesAttempt := s.Entry != nil && s.state == "leased"
			isKnown = continuesAttempt && isKnown || !continuesAttempt && s.state != "ready"
		case isKnown || s.Ms > m.SinceMs:
			s.state = all[len(all)-1].state
		default:
			all = append(all, step{Ms: all[len(all)-1].Ms, state: "delayed"})
		}
		all = append(all, s)
	}
	return all
}
