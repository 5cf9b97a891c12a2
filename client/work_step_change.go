package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// A job finds its entries by name, so after a deploy, a renamed step would run a second time. But
// unchanged code always passes the job's newest entry before it gets to anything new. So a step,
// wait, call or restart that comes earlier shows that the code has changed, and fails the attempt.
//
// The newest entry says nothing about other branches, so a missing parallel entry holds the new thing,
// too. But unchanged code can skip such an entry. A renamed step takes the place of its entry, so
// that entry holds only what the handler asks for before it has got a newer one.
//
// Another goroutine may only be slow, so the new thing is first held, and the run gets time to catch
// up. Each entry says how long the handler took to ask for it. If the newest one took 3 seconds, the
// run has until 2 + 2 * 3 seconds after its start. That time can be missing or too short, so the run
// also gets 2 seconds per attempt after each entry that it passes.

const (
	catchUpTime    = 2 * time.Second
	maxCatchUpTime = time.Minute // after an entry, and in all in a check
	minReplayTime  = time.Second // catchUpTime covers shorter ones, so they are not stored
	siblingTime    = 100 * time.Millisecond
)

// hold is something new that has come early. It counts until the handler cancels ctx.
type hold struct {
	ctx    context.Context
	passed int // flow.passed at that time
}

// replayMs returns the StepEntry.ReplayMs of what the handler asks for now.
func (f *flow) replayMs() int64 {
	if elapsed := time.Since(f.began); elapsed >= minReplayTime {
		return elapsed.Milliseconds()
	}
	return 0
}

func (e entry) withReplayMs(ms int64) entry {
	if ms == 0 {
		return e
	}
	return e.withNumber("ReplayMs", ms)
}

// replayAllowance returns how much longer than catchUpTime a replay may need to reach e, which can be nil.
func (e *StepEntry) replayAllowance() time.Duration {
	if e == nil {
		return 0
	}
	return 2 * time.Duration(e.ReplayMs) * time.Millisecond
}

// newestEntry returns the entry that a replay in a queue must reach, or nil. A signal can come
// early, a sleep can be removed without harm, and a call stands for its children.
// A repeated call keeps its position, so an entry ranks by how many the job had once it was written.
func newestEntry(entries []StepEntry, queue string) (newest *StepEntry) {
	highest := 0
	for i, e := range entries {
		counts := isOption(e) || slices.Contains([]StepKind{KindStep, KindCall, KindTimeout, KindStop}, e.Kind)
		rank := cmp.Or(e.RepeatedAfter, i+1)
		if counts && e.isValidIn(queue) && rank > highest {
			newest, highest = &entries[i], rank
		}
	}
	return newest
}

func (e *StepEntry) isValidIn(queue string) bool {
	return e.Voided == nil && cmp.Or(e.SavedIn, queue) == queue
}

// expectEntries finds the entries that the run must reach before anything new begins.
func (f *flow) expectEntries(queue string) {
	for i := range f.delivered {
		if e := &f.delivered[i]; e.Parallel && e.isValidIn(queue) {
			f.parallel = append(f.parallel, i)
		} else if e.Awaited && e.isValidIn(queue) && !slices.ContainsFunc(f.delivered, e.isOlderThanRedo) {
			f.awaited = e
		}
	}
	f.newest = newestEntry(f.delivered, queue)
	// A failure, timeout or stop can cancel the other branches, sooner in a replay than at first.
	mayCancel := f.newest != nil && (f.newest.Error != "" || f.newest.Kind == KindTimeout || f.newest.Kind == KindStop)
	for _, t := range f.tries {
		if t.Count > 0 && !t.Cancelled && !f.names[t.Name] {
			if f.names[t.Name] = true; !mayCancel {
				f.tried = append(f.tried, StepEntry{Kind: KindStep, Name: t.Name})
			}
		}
	}
	if f.unreached = f.newest; f.newest == nil && len(f.tried) > 0 {
		f.unreached = &f.tried[0]
	}
}

// isOlderThanRedo reports whether a retry has made other void since e was saved.
func (e *StepEntry) isOlderThanRedo(other StepEntry) bool {
	return other.Voided != nil && !other.Voided.Before(e.Time)
}

// isOption reports whether an entry is saved before its step begins, whose effect may have happened.
func isOption(e StepEntry) bool { return e.Kind == KindCompensation || e.Kind == KindCommit }

// reachName notes that the run has asked for a step, wait or call, and returns like reach. A redone
// one stands for the newest entry, because the job may rightly take another path from there.
func (f *flow) reachName(kind StepKind, name string) error {
	if f.unreached == nil {
		return nil
	}
	isWork := kind == KindStep || kind == KindCall
	if isWork && f.named[name] != nil {
		f.lastPassed = time.Now()
	}
	if f.check.hasHaltedBranch() {
		return nil
	}
	isRedone := func(e StepEntry) bool { return e.Name == name && f.newest.isOlderThanRedo(e) }
	if f.newest != nil && slices.ContainsFunc(f.delivered, isRedone) {
		f.newest, f.parallel = nil, nil
	}
	if !isWork {
		return f.reach(nil)
	}
	f.parallel = slices.DeleteFunc(f.parallel, func(i int) bool { return f.delivered[i].Name == name })
	f.tried = slices.DeleteFunc(slices.Clone(f.tried), func(e StepEntry) bool { return e.Name == name })
	if f.newest != nil && isOption(*f.newest) && f.newest.Name == name {
		f.newest = nil
	}
	return f.reach(f.named[name])
}

// reach notes that the run has asked for an entry, which can be nil. It returns an error only if a
// check ends there. The caller holds the mutex, which reach unlocks in between.
func (f *flow) reach(e *StepEntry) error {
	if f.unreached == nil || f.check.hasHaltedBranch() {
		return nil
	}
	if e == f.newest {
		f.newest = nil
	}
	for i := range f.delivered {
		if e == &f.delivered[i] && e.Voided == nil {
			f.pass(cmp.Or(e.RepeatedAfter, i+1))
		}
	}
	if f.findUnreached(); f.unreached != nil {
		return nil
	}
	for f.early > 0 { // they came first, so a wait of this goroutine must not overtake them
		f.left.Wait()
	}
	if f.check != nil && f.check.present == nil {
		return f.end(errChecked)
	}
	return nil
}

// pass excuses the first count entries. Goroutines that began together can be a moment late, so the
// run first gives them up to siblingTime in all. The caller holds the mutex, which pass unlocks while it waits.
func (f *flow) pass(count int) {
	isMissing := func(i int) bool { return f.passed <= i && i < count }
	began, paused := time.Now(), f.paused
	for f.ended == nil && f.paused < siblingTime && slices.ContainsFunc(f.parallel, isMissing) {
		timer := time.AfterFunc(siblingTime-f.paused, f.wake)
		f.left.Wait()
		timer.Stop()
		f.paused = max(f.paused, paused+time.Since(began))
	}
	f.passed = max(f.passed, count)
}

// findUnreached lets new things begin, unless an entry still holds them. The caller holds the mutex.
func (f *flow) findUnreached() {
	excused := f.passed
	for _, h := range f.holds {
		if h.ctx.Err() == nil {
			excused = min(excused, h.passed)
		}
	}
	f.parallel = slices.DeleteFunc(f.parallel, func(i int) bool { return i < excused })
	if f.unreached = f.newest; f.newest == nil && len(f.parallel) > 0 {
		f.unreached = &f.delivered[f.parallel[0]]
	} else if f.newest == nil && len(f.tried) > 0 {
		f.unreached = &f.tried[0]
	}
	if f.unreached == nil && f.check != nil {
		f.check.change.Store(nil)
	}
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

// checkChange holds something new until the run has reached the newest entry, and ends the run if
// it does not. If ctx ends first, only this call fails, because other goroutines may still get there.
// The caller holds the mutex, which checkChange unlocks while it waits.
func (f *flow) checkChange(ctx context.Context, kind StepKind, names ...string) error {
	if f.unreached == nil || f.hasBegun(kind, names) {
		return nil
	}
	held := &hold{ctx, f.passed}
	f.holds = append(f.holds, held)
	event := describe(kind, names[0]) + " would begin"
	f.firstHeld = cmp.Or(f.firstHeld, event)
	if f.check != nil {
		f.holdChangedCode(f.codeChanged(event))
	}
	if f.check == nil || f.check.mayCatchUp() {
		f.awaitCatchUp(ctx)
	}
	if f.findUnreached(); ctx.Err() == nil {
		held.ctx = context.Background() // the hold is over, so a cancel comes too late
	}
	switch {
	case f.ended == nil && f.unreached == nil:
		return ctx.Err() // the handler can cancel this call and reach the entry before this goroutine wakes up
	case f.ended != nil, f.check != nil && ctx.Err() == nil:
	case ctx.Err() != nil:
		return fmt.Errorf("%w (%w)", f.codeChanged(event), ctx.Err())
	default:
		f.holdChangedCode(f.codeChanged(event))
	}
	if f.ended != nil {
		return f.ended
	}
	return nil
}

// awaitCatchUp returns when the run has reached the newest entry, has ended or has had its time, or
// when ctx ends. The caller holds the mutex.
func (f *flow) awaitCatchUp(ctx context.Context) {
	defer context.AfterFunc(ctx, f.wake)()
	defer context.AfterFunc(f.runCtx, f.wake)()
	asked := time.Now()
	f.early++
	for f.unreached != nil && f.ended == nil && ctx.Err() == nil && f.runCtx.Err() == nil {
		remaining := time.Until(f.catchUpDeadline(asked))
		if remaining <= 0 {
			break
		}
		timer := time.AfterFunc(remaining, f.wake)
		f.left.Wait()
		timer.Stop()
	}
	f.early--
	f.left.Broadcast()
}

func (f *flow) wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left.Broadcast()
}

// catchUpDeadline returns when the hold ends for something that the handler has asked for at a time.
func (f *flow) catchUpDeadline(asked time.Time) time.Time {
	byRecord := catchUpTime + f.unreached.replayAllowance()
	lastProgress := max(asked.Sub(f.began), f.lastPassed.Sub(f.began))
	byProgress := lastProgress + min(catchUpTime*time.Duration(max(f.attempt, 1)), maxCatchUpTime)
	limit := max(byRecord, byProgress)
	if f.check != nil {
		limit = min(limit, maxCatchUpTime)
	}
	return f.began.Add(limit)
}

// checkReturn ends the run of a handler that has returned err before the newest entry, if it would
// succeed without its stop, or succeed or give up without what was held. The caller holds the mutex.
func (f *flow) checkReturn(err error) {
	if f.findUnreached(); f.unreached == nil {
		return
	}
	_, isFailure := failedEntry(err)
	isFinal := err == nil || isFailure || returnAfter(err).Dead
	switch {
	case f.firstHeld != "" && isFinal:
		f.holdChangedCode(f.codeChanged(f.firstHeld))
	case err == nil && f.unreached.Kind == KindStop:
		f.holdChangedCode(f.codeChanged("the handler has returned"))
	}
}

func (f *flow) codeChanged(event string) error {
	which := "the job's newest record"
	if f.newest == nil && len(f.parallel) > 0 {
		which = "a record of a parallel branch"
	} else if f.newest == nil {
		which = "a step that has used a try"
	}
	return fmt.Errorf("code_changed: %s, but this run has not reached %s, its %s %q. "+
		"A renamed step must keep its old name where d.Has (job.has) finds that name. Leave a stub only for a step that you "+
		"have removed. Guard a new step so that older jobs skip it. For a loop, sort the items, or save the items and the "+
		"condition in a step. Take a lock inside a step, and not around it",
		event, which, f.unreached.Kind, f.unreached.Name)
}

// holdChangedCode fails the attempt. A check only notes the error, because its other branches may
// still reach the entry. The caller holds the mutex.
func (f *flow) holdChangedCode(changed error) {
	if f.check != nil {
		f.check.change.CompareAndSwap(nil, &changed)
	} else {
		_ = f.end(changed)
	}
}
