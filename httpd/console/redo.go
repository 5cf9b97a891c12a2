package console

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// CanRedo reports whether the job is dead, or a dead letter that neither runs nor waits.
func (m *message) CanRedo() bool {
	isIdle := !m.IsFinished() && m.State != fsmpb.MessageState_LEASED && m.Waiting == nil && !m.MustRollBack()
	isDead := m.State == fsmpb.MessageState_DEAD || m.Source != ""
	return isIdle && isDead
}

// CanRedoEntry reports whether a redo would repeat the step, the timed-out wait, or failed children of the call.
func (m *message) CanRedoEntry(s step) bool {
	if s.Entry == nil || !m.CanRedo() {
		return false
	}
	if s.Entry.Kind == fsmpb.StepKind_STEP && s.Entry.Error == "" && m.hasOptions(s.Entry.Name) {
		return false
	}
	isRepeated := slices.ContainsFunc(m.Steps[s.Entry.Position+1:], func(e *fsmpb.Step) bool {
		return e.Kind == s.Entry.Kind && e.Name == s.Entry.Name
	})
	hasFailed := func(c child) bool { return c.State() == "failed" }
	isTimeout := s.Entry.Kind == fsmpb.StepKind_TIMEOUT && s.Entry.VoidMs == 0
	return !isRepeated && (s.Entry.Kind == fsmpb.StepKind_STEP || isTimeout || slices.ContainsFunc(s.Children, hasFailed))
}

// OffersRedo reports whether one of the job's entries has a button for a redo.
func (m *message) OffersRedo() bool { return slices.ContainsFunc(m.entrySteps(), m.CanRedoEntry) }

// offersRedo reports whether one of the jobs in a list may have something to redo.
func offersRedo(jobs []*message) bool {
	return slices.ContainsFunc(jobs, func(m *message) bool {
		return (m.HasSteps() || m.ParentCall() != "") && m.CanRedo()
	})
}

// ParentCall returns the name with which a redo runs a child without its parent, or an empty text.
func (m *message) ParentCall() string { return m.Message.GetParent().GetCall() }

// addRedo turns a retry into a redo. The button of a step gives its name, and in a list the dialog
// asks for names. It reports whether there is one.
func (c *change) addRedo(a *action) bool {
	names := a.in["step"]
	switch {
	case a.in.Has("child"):
		a.Text = "The child runs again on its own, and keeps its saved steps. " +
			"Check first that its parent has not compensated the failure, for example with a refund."
	case len(names) > 0:
		a.Text = "The job is retried, and repeats " + clip(limits.MaxStepNameBytes, names[0]) + ". " + aboutRedo
	default:
		a.Text = "Each dead job that has all these names is retried, and repeats them. " + aboutRedo
		text := a.ask(field{Name: "steps", Label: "Steps, calls or waits", Type: "textarea", Hint: "One name in each line."})
		for line := range strings.Lines(text) {
			if name := strings.TrimSpace(line); name != "" {
				names = append(names, name)
			}
		}
	}
	c.fields["Redo"] = names
	c.command = append(c.command, each("--redo", names)...)
	return len(names) > 0
}

const aboutRedo = "A step runs again even if it has succeeded, or if a later step has compensated it. " +
	"A call repeats only its failed children. A timed-out wait takes a late signal, or begins again. " +
	"Later steps keep their saved values."
