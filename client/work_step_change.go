package client

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A job finds its entries by name, so after a deploy, a renamed step would run a second time. But
// unchanged code always passes the job's newest entry before it gets to anything new. So a step,
// wait, call or restart that comes earlier shows that the code has changed, and fails the attempt.

// catchUpTime is how long something new waits for other goroutines to reach the newest entry.
// It waits again if they have passed another entry meanwhile.
const catchUpTime = 2 * time.Second

// newestEntry returns the entry that a replay in a queue must reach, or nil. A signal can come
// early, a sleep can be removed without harm, and a call stands for its children.
// A repeated call keeps its position, so an entry ranks by how many the job had once it was written.
func newestEntry(entries []StepEntry, queue string) (newest *StepEntry) {
	highest := 0
	for i, e := range entries {
		isOwn := e.SavedIn == "" || e.SavedIn == queue
		counts := isOption(e) || slices.Contains([]StepKind{KindStep, KindCall, KindTimeout, KindStop}, e.Kind)
		rank := cmp.Or(e.RepeatedAfter, i+1)
		if counts && isOwn && e.Voided == nil && rank > highest {
			newest, highest = &entries[i], rank
		}
	}
	return newest
}

// isOption reports whether an entry is saved before its step begins, whose effect may have happened.
func isOption(e StepEntry) bool { return e.Kind == KindCompensation || e.Kind == KindCommit }

// reachName notes that the run has asked for a step, wait or call, and returns like reach. A redone
// one stands for the newest entry, because the job may rightly take another path from there.
func (f *flow) reachName(kind StepKind, name string) error {
	isRedone := func(e StepEntry) bool {
		return e.Name == name && e.Voided != nil && !e.Voided.Before(f.unreached.Time)
	}
	switch {
	case f.unreached != nil && slices.ContainsFunc(f.delivered, isRedone):
		return f.reach(f.unreached)
	case kind == KindStep, kind == KindCall:
		if f.named[name] != nil {
			f.passed++
		}
		if e := f.unreached; e != nil && isOption(*e) && e.Name == name {
			return f.reach(e)
		}
		return f.reach(f.named[name])
	}
	return nil
}

// reach notes that the run has asked for an entry, which can be nil. It returns an error only if a
// check ends there. The caller holds the mutex, which reach unlocks in between.
func (f *flow) reach(e *StepEntry) error {
	if e == nil || e != f.unreached {
		return nil
	}
	if f.check != nil && !f.check.reachNewest() {
		return nil
	}
	f.catchUp()
	for f.early > 0 { // they came first, so a wait of this goroutine must not overtake them
		f.left.Wait()
	}
	if f.check != nil && f.check.present == nil {
		return f.end(errChecked)
	}
	return nil
}

// catchUp lets new things begin from now on. The caller holds the mutex.
func (f *flow) catchUp() {
	f.unreached = nil
	f.left.Broadcast()
}

// hasBegun reports whether an earlier run has begun a step, call or wait that has no outcome now.
func (f *flow) hasBegun(kind StepKind, names []string) bool {
	if kind != KindStep && kind != KindCall {
		return slices.ContainsFunc(f.delivered, func(e StepEntry) bool {
			return e.Voided != nil && waitKeyOf(&e).kind == kind && slices.Contains(names, e.Name)
		})
	}
	kinds := []StepKind{KindStep, KindCall, KindCompensation, KindCommit}
	isEntry := func(e StepEntry) bool { return e.Name == names[0] && slices.Contains(kinds, e.Kind) }
	isTry := func(t stepTry) bool { return t.Name == names[0] }
	return slices.ContainsFunc(f.delivered, isEntry) || slices.ContainsFunc(f.tries, isTry)
}

// checkChange ends the run if something new would begin before the newest entry. The caller holds
// the mutex, which checkChange unlocks while it waits for other goroutines.
func (f *flow) checkChange(kind StepKind, names ...string) error {
	if f.unreached == nil || f.hasBegun(kind, names) {
		return nil
	}
	event := describe(kind, names[0]) + " would begin"
	if f.check == nil {
		f.awaitCatchUp()
	}
	if f.ended == nil && f.unreached != nil {
		f.holdChangedCode(event)
	}
	if f.ended != nil {
		return f.ended
	}
	return nil
}

func (f *flow) awaitCatchUp() {
	f.early++
	for passed := -1; passed != f.passed; {
		passed = f.passed
		f.awaitCatchUpOnce()
	}
	f.early--
	f.left.Broadcast()
}

func (f *flow) awaitCatchUpOnce() {
	isOver := false
	defer time.AfterFunc(catchUpTime, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		isOver = true
		f.left.Broadcast()
	}).Stop()
	for f.unreached != nil && f.ended == nil && !isOver {
		f.left.Wait()
	}
}

// checkReturn ends the run of a handler that succeeds although it has skipped its stop. The caller
// holds the mutex.
func (f *flow) checkReturn() {
	if f.unreached != nil && f.unreached.Kind == KindStop {
		f.holdChangedCode("the handler has returned")
	}
}

// holdChangedCode fails the attempt. A check only notes the error, because its other branches may
// still reach the entry. The caller holds the mutex.
func (f *flow) holdChangedCode(event string) {
	err := fmt.Errorf("code_changed: %s, but this run has not reached the job's newest record, its %s %q. "+
		"Restore the old name, or leave a stub under d.Has (job.has). Guard a new step so that older "+
		"jobs skip it, and save the order and the condition of a loop in a step",
		event, f.unreached.Kind, f.unreached.Name)
	if f.check != nil {
		f.check.change.CompareAndSwap(nil, &err)
	} else {
		_ = f.end(err)
	}
}
