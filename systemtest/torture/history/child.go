package history

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Parent describes a job whose children save a step and die, so that it is retried.
type Parent struct {
	Handled bool // a dead-letter handler receives its dead children
}

// ChildStep is what the first step of a child has returned in one run. The value is saved by then.
type ChildStep struct {
	At      time.Time
	Index   int // of the child among the items of its call
	ID      string
	Value   string // no two executions of a step have the same one
	Revived bool   // the delivery had a failed step that a retry has voided
	Moved   bool   // the child runs in another queue than the one to which it was sent
	Undone  bool   // the delivery had a step of a dead-letter handler
}

// Retry is a return of a job by its ID that has succeeded, or may have.
type Retry struct {
	Start time.Time
	Redo  bool // it has named the call of the job
}

// AddParent records which rules apply to the children of a job.
func (h *History) AddParent(id string, p Parent) {
	h.changeWorkflow(id, func(w *workflow) { w.rules = p })
}

// AddChildStep records the saved step of a child.
func (h *History) AddChildStep(parent string, s ChildStep) {
	h.changeWorkflow(parent, func(w *workflow) { w.childSteps = append(w.childSteps, s) })
}

// AddRetry records a return of a job by its ID.
func (h *History) AddRetry(id string, r Retry) {
	h.changeWorkflow(id, func(w *workflow) { w.retries = append(w.retries, r) })
}

// AddLateSuccess records that a worker has finished a child that was already dead.
func (h *History) AddLateSuccess(parent string) {
	h.changeWorkflow(parent, func(w *workflow) { w.lateSuccesses++ })
}

// retriesBefore counts the retries that began before a time, and those of them with Redo.
func (w *workflow) retriesBefore(at time.Time) (all, redos int) {
	for _, r := range w.retries {
		if r.Start.Before(at) {
			all++
			if r.Redo {
				redos++
			}
		}
	}
	return all, redos
}

// checkChildSteps checks that a retry repeats no saved step of a child (I35). It compares the
// values of each item, because a child that wrongly begins again has another ID.
func (w workflowCheck) checkChildSteps() {
	steps := slices.Clone(w.childSteps)
	slices.SortStableFunc(steps, func(a, b ChildStep) int { return a.At.Compare(b.At) })
	savesOfItem := map[int][]ChildStep{}
	for _, s := range steps {
		if s.Undone {
			w.report(WrongRevival, w.longest(), "has revived %s after its dead-letter handler", s.ID)
		}
		saves := savesOfItem[s.Index]
		known := slices.IndexFunc(saves, func(o ChildStep) bool { return o.Value == s.Value })
		if known >= 0 {
			if id := saves[known].ID; id != s.ID {
				w.report(WrongRevival, w.longest(), "has revived %s with the ID %s", id, s.ID)
			}
			continue
		}
		savesOfItem[s.Index] = append(saves, s)
		switch {
		case len(saves) == 0:
		case !w.mayBeginAgain(s, saves):
			last := saves[len(saves)-1]
			w.report(ChildRanAgain, w.longest(), "has saved the step of item %d with %s in %s, "+
				"and with %s in %s", s.Index, last.Value, last.ID, s.Value, s.ID)
		default:
			w.cases.RedoneChildren++
		}
	}
}

// mayBeginAgain reports whether an item may save its step once more. A dead-letter handler may have
// undone the step, so Redo sends a new child.
func (w workflowCheck) mayBeginAgain(s ChildStep, earlier []ChildStep) bool {
	isSameChild := slices.ContainsFunc(earlier, func(o ChildStep) bool { return o.ID == s.ID })
	_, redos := w.retriesBefore(s.At)
	return w.rules.Handled && !isSameChild && redos >= len(earlier)
}

// checkOverwrites checks how the outcome of a child changes (I31). A success is final, and a
// failure that a run of the parent has seen stays until the parent is retried.
func (w workflowCheck) checkOverwrites() {
	requireSame := func(outcomes map[int]string, e client.StepEntry) {
		outcome := e.Value + e.Error
		if other, known := outcomes[*e.Index]; known && other != outcome {
			w.report(WokeTwice, w.longest(), "got %s and %s for item %d", other, outcome, *e.Index)
		}
		outcomes[*e.Index] = outcome
	}
	successes, beforeRetry := map[int]string{}, map[int]string{}
	for _, l := range w.lists() {
		for _, e := range l.entries {
			if e.Kind == client.KindChild && e.Error == "" {
				requireSame(successes, e)
			}
		}
	}
	for _, r := range w.runs {
		retries, _ := w.retriesBefore(r.At)
		for _, e := range r.Entries {
			if e.Kind == client.KindChild && retries == 0 {
				requireSame(beforeRetry, e)
			}
		}
	}
}

func (w workflowCheck) countRevivals() {
	w.cases.LateSuccesses += w.lateSuccesses
	counted := map[int]bool{}
	for _, s := range w.childSteps {
		if !s.Revived || counted[s.Index] {
			continue
		}
		counted[s.Index] = true
		w.cases.Revived++
		if s.Moved {
			w.cases.RevivedElsewhere++
		}
		if _, redos := w.retriesBefore(s.At); redos > 0 {
			w.cases.RevivedByRedo++
		}
	}
}
