package history

import (
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/client"
)

// workflowCheck checks one job with steps. It reports each kind of violation once, because many lists repeat it.
type workflowCheck struct {
	*check
	*workflow
	reported map[Kind]bool
}

// checkWorkflows checks steps (I28), signals (I29), waits (I30) and children (I31, I35).
func (c *check) checkWorkflows() {
	c.cases.Killed = c.h.kills
	for _, job := range c.h.workflows {
		w := workflowCheck{c, job, map[Kind]bool{}}
		w.checkOutcomes()
		for _, l := range w.lists() {
			w.checkSignals(l.entries)
			w.checkDeadlines(l.entries)
			w.checkChildren(l)
		}
		for _, l := range w.looks {
			w.checkLook(l)
		}
		w.checkOverwrites()
		w.checkChildSteps()
		w.countCases()
		w.countRevivals()
	}
}

func (w workflowCheck) report(k Kind, entries []client.StepEntry, format string, args ...any) {
	if !w.reported[k] {
		w.reported[k] = true
		w.add(k, "%s %s%s", w.id, fmt.Sprintf(format, args...), describeEntries(entries))
	}
}

// outcomesOf returns what the steps and the waits for signals return with these entries.
func outcomesOf(entries []client.StepEntry) (all []*StepOutcome) {
	waits := map[string]int{}
	for _, e := range entries {
		switch {
		case e.Voided != nil:
		case e.Kind == client.KindStep && e.Error == "":
			all = append(all, &StepOutcome{Kind: e.Kind, Name: e.Name, Value: e.Value})
		case e.Kind == client.KindSignal || e.Kind == client.KindTimeout:
			o := &StepOutcome{Kind: client.KindSignal, Name: e.Name, Index: waits[e.Name], Value: e.Value}
			if waits[e.Name]++; e.Kind == client.KindTimeout {
				o.Value = TimedOut
			}
			all = append(all, o)
		}
	}
	return all
}

// checkOutcomes finds a step or wait with two outcomes, and a signal that is the outcome of two waits. It needs no
// clock: only the latest delivery can save a step, so a second value proves that a run after the save lacked the first.
func (w workflowCheck) checkOutcomes() {
	all := slices.Clone(w.outcomes)
	for _, l := range w.lists() {
		all = append(all, outcomesOf(l.entries)...)
	}
	values, takenBy := map[StepOutcome]string{}, map[string]int{}
	for _, o := range all {
		key := StepOutcome{Kind: o.Kind, Name: o.Name, Index: o.Index}
		switch first, known := values[key]; {
		case !known:
			values[key] = o.Value
		case first == o.Value:
		case o.Kind == client.KindStep:
			w.report(StepRanAgain, w.longest(), "has saved the step %s with %s and with %s", o.Name, first, o.Value)
		default:
			w.report(WaitTwice, w.longest(), "got %s and %s from wait %d for %s", first, o.Value, o.Index+1, o.Name)
		}
		if o.Kind == client.KindSignal && o.Value != TimedOut {
			if other, taken := takenBy[o.Value]; taken && other != o.Index {
				w.report(SignalTwice, w.longest(), "has the signal %s for the waits %d and %d", o.Value, other+1, o.Index+1)
			}
			takenBy[o.Value] = o.Index
		}
	}
}

// checkSignals finds signals that were rejected or never sent.
func (w workflowCheck) checkSignals(entries []client.StepEntry) {
	for _, e := range entries {
		maySend := func(s *Signal) bool { return s.Value == e.Value && s.Outcome != Rejected }
		if e.Kind == client.KindSignal && !slices.ContainsFunc(w.signals, maySend) {
			w.report(Unsent, entries, "has the signal %s, which was rejected or never sent", e.Value)
		}
	}
}

// checkDeadlines finds sleeps and timeouts that belong to no wait of their own. A wait begins after the entries before
// its outcome, except signals that it does not wait for.
func (w workflowCheck) checkDeadlines(entries []client.StepEntry) {
	waits := map[string]int{}
	for i, e := range entries {
		if e.Kind == client.KindSignal {
			waits[e.Name]++
		}
		if e.Kind != client.KindSleep && e.Kind != client.KindTimeout {
			continue
		}
		if waits[e.Name]++; waits[e.Name] > TimedWaits {
			w.report(WaitTwice, entries, "has %d outcomes for its %d timed waits %s", waits[e.Name], TimedWaits, e.Name)
		}
		for _, before := range entries[:i] {
			if (before.Kind != client.KindSignal || before.Name == e.Name) && e.Time.Sub(before.Time) < WaitTime {
				w.report(WaitTwice, entries, "has a %s only %s after a %s", e.Kind, e.Time.Sub(before.Time), before.Kind)
			}
		}
	}
}

// checkChildren checks that each child has reported once, after its end, and that the job has waited for all of them.
func (w workflowCheck) checkChildren(l list) {
	var sent []string
	reported, voided := map[string]bool{}, map[string]bool{}
	for _, e := range l.entries {
		switch {
		case e.Kind == client.KindCall && e.Voided == nil && sent != nil:
			w.report(WokeTwice, l.entries, "has sent its children twice")
		case e.Kind == client.KindCall && e.Voided == nil:
			sent = e.Children
		case e.Kind != client.KindChild:
		case reported[e.MessageID]:
			w.report(WokeTwice, l.entries, "has two outcomes of the child %s", e.MessageID)
		default:
			reported[e.MessageID], voided[e.MessageID] = true, e.Voided != nil
			if at := w.childEnds[childEnd{*e.Index, e.Value + e.Error}]; at.IsZero() || at.After(l.seen) {
				w.report(WokeEarly, l.entries, "has an outcome of %s with which that child had not ended", e.MessageID)
			}
		}
	}
	for _, child := range sent {
		if l.isAwake && (!reported[child] || voided[child]) {
			w.report(WokeEarly, l.entries, "has woken without the outcome of %s", child)
		}
	}
}

// checkLook checks that a job has all steps and signals that were confirmed before, and that it can go on.
func (w workflowCheck) checkLook(l *StepLook) {
	saved := slices.DeleteFunc(slices.Clone(w.outcomes), func(o *StepOutcome) bool {
		return o.Kind != client.KindStep || !o.At.Before(l.Start)
	})
	if l.Job == nil || l.Job.State == client.Expired {
		if len(saved) > 0 && (l.Job != nil || !w.mayEnd) { // the cluster can trim a finished job
			w.report(StepLost, w.longest(), "was missing or expired %s, although it had saved a step", l.Span)
		}
		return
	}
	entries := l.Job.Steps
	has := func(kind client.StepKind, value string) bool {
		return slices.ContainsFunc(entries, func(e client.StepEntry) bool {
			return e.Kind == kind && e.Value == value && e.Voided == nil
		})
	}
	for _, o := range saved {
		if !has(client.KindStep, o.Value) {
			w.report(StepLost, entries, "lacked the saved step %s with %s %s", o.Name, o.Value, l.Span)
		}
	}
	for _, s := range w.signals {
		if s.Outcome == OK && s.End.Before(l.Start) && !has(client.KindSignal, s.Value) {
			w.report(SignalLost, entries, "lacked the signal %s %s, which was confirmed %s", s.Value, l.Span, s.Span)
		}
	}
	switch waiting := l.Job.Waiting; {
	case l.Job.State == client.Done:
		w.checkAllChildren(entries)
	case !l.Stuck:
	case waiting == nil:
		w.report(Unexpected, entries, "was still %s %s", l.Job.State, l.Span)
	case waiting.Kind == client.KindCall:
		w.report(NeverWoke, entries, "still waited for %d children %s, although all had ended", waiting.Open, l.Span)
	default:
		w.report(NoOutcome, entries, "still waited for the %s %s %s", waiting.Kind, waiting.Name, l.Span)
	}
}

// checkAllChildren finds children that no call of a finished job names. A repeated call can
// overwrite the void one, but the run that repeats it has seen the children that it replaces.
func (w workflowCheck) checkAllChildren(entries []client.StepEntry) {
	calls := slices.Clone(entries)
	for _, r := range w.runs {
		for _, e := range r.Entries {
			if e.Kind == client.KindCall && e.Voided != nil {
				calls = append(calls, e)
			}
		}
	}
	for child := range w.children {
		if !slices.ContainsFunc(calls, func(e client.StepEntry) bool { return slices.Contains(e.Children, child) }) {
			w.report(WokeTwice, entries, "had the child %s, which none of its calls names", child)
		}
	}
}

func (w workflowCheck) countCases() {
	has := func(r *Run, kind client.StepKind) bool {
		return slices.ContainsFunc(r.Entries, func(e client.StepEntry) bool { return e.Kind == kind })
	}
	for _, r := range w.runs {
		if r.Attempt > 1 && has(r, client.KindStep) {
			w.cases.Resumed++
		}
	}
	if slices.ContainsFunc(w.runs, func(r *Run) bool { return has(r, client.KindChild) }) {
		w.cases.Woken++
	}
	taken := map[int]string{}
	for _, o := range w.outcomes {
		if o.Kind == client.KindSignal {
			taken[o.Index] = o.Value
		}
	}
	for _, value := range taken {
		if value == TimedOut {
			w.cases.Timeouts++
		} else {
			w.cases.Signals++
		}
	}
}
