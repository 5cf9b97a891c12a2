package client

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"
)

// Forever is the timeout of a WaitFor that only a signal or an operator ends.
const Forever time.Duration = math.MaxInt64

// Wait continues a job of Work after a delay, which is rounded up to whole seconds and can be ten years. It returns
// ErrRunEnded, and the job frees its worker without using an attempt. Afterwards the job runs again from its first
// line, and Wait returns nil, or a *StoppedError after Client.Stop.
//
// Waits can repeat a name, as in a loop. Steps that run in other goroutines are saved before the job waits, and if
// one of them fails the attempt, the job does not wait yet. Follow-up messages of a run that ends with a wait are
// dropped, because the last run sends them again. To send a message before the wait, send it inside a step.
func (d *Delivery) Wait(ctx context.Context, name string, delay time.Duration) error {
	_, err := d.flow().wait(ctx, KindSleep, []string{name}, wholeDelay(delay))
	return err
}

// WaitUntil is Wait until a time, by the clock of this machine plus what a test node has skipped.
// Only the first run that gets here uses the time.
func (d *Delivery) WaitUntil(ctx context.Context, name string, t time.Time) error {
	return d.Wait(ctx, name, time.Until(t.Add(-time.Duration(d.flow().skippedMs)*time.Millisecond)))
}

// waitKey names the entries that end the waits of one kind. Timeouts belong to KindSignal, and
// a stop belongs to the kind that it ends.
type waitKey struct {
	kind StepKind
	name string
}

func waitKeyOf(e *StepEntry) waitKey {
	if e.Kind == KindTimeout {
		return waitKey{KindSignal, e.Name}
	}
	return waitKey{cmp.Or(e.Ends, e.Kind), e.Name}
}

// wholeDelay limits a delay, so that rounding it up to seconds cannot overflow.
func wholeDelay(delay time.Duration) *time.Duration {
	return new(min(max(delay, 0), Forever-time.Second))
}

// deadlineAfter is wholeDelay, but nil for Forever.
func deadlineAfter(timeout time.Duration) *time.Duration {
	if timeout == Forever {
		return nil
	}
	return wholeDelay(timeout)
}

// wait returns the entry that has ended a wait, or begins the wait. A nil delay means no deadline.
func (f *flow) wait(ctx context.Context, kind StepKind, names []string, delay *time.Duration) (*StepEntry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range names {
		if err := f.enter(ctx, kind, name); err != nil {
			return nil, err
		}
	}
	oldest := f.find(kind, names)
	if kind == KindSignal && f.extendsStoppedWait(ctx, names) {
		oldest = min(oldest, f.stopIndex)
	}
	if e := f.takeAt(oldest); e != nil {
		f.lastPassed = time.Now()
		if e.Kind == KindStop {
			return nil, f.stoppedBy(e)
		}
		return e, f.reach(e)
	}
	entries := 0
	if delay != nil {
		entries = 1
	}
	wait := &JobWait{Kind: kind, Name: names[0], OtherNames: names[1:]}
	return nil, f.beginWait(ctx, ReturnOptions{Wait: wait, Delay: delay}, rollbackOptions{}, entries)
}

// find returns the index of the oldest entry for a wait that this run has not taken, or the number
// of entries. Timeouts and stops count for the first name, or for the same names in another order.
// The caller holds the mutex.
func (f *flow) find(kind StepKind, names []string) int {
	oldest, reordered := len(f.delivered), len(f.delivered)
	for n, name := range names {
		for _, i := range f.waits[waitKey{kind, name}] {
			if n == 0 || f.delivered[i].Kind == KindSignal {
				oldest = min(oldest, i)
				break
			}
			if i < reordered && isSameSet(f.delivered[i].names(), names) && !f.isRepeatedBefore(names[0], i) {
				reordered = i
			}
		}
	}
	if reordered < oldest && oldest < len(f.delivered) && f.delivered[oldest].Kind == f.delivered[reordered].Kind {
		return oldest // two waits with the same names each get their own timeout
	}
	return min(oldest, reordered)
}

// isRepeatedBefore reports whether a retry has voided the timeout of a wait, but has left the later
// entry i, which therefore belongs to another wait.
func (f *flow) isRepeatedBefore(name string, i int) bool {
	return slices.ContainsFunc(f.delivered[:i], func(e StepEntry) bool {
		return e.Kind == KindTimeout && e.Name == name && e.Voided != nil && e.Voided.After(f.delivered[i].Time)
	})
}

func (e *StepEntry) names() []string { return append([]string{e.Name}, e.OtherNames...) }

func isSameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// take uses up the entry that find chooses, or returns nil. The caller holds the mutex.
func (f *flow) take(kind StepKind, names ...string) *StepEntry {
	return f.takeAt(f.find(kind, names))
}

func (f *flow) takeAt(oldest int) *StepEntry {
	if oldest == len(f.delivered) {
		return nil
	}
	e := &f.delivered[oldest]
	key := waitKeyOf(e)
	at := slices.Index(f.waits[key], oldest)
	f.waits[key] = slices.Delete(f.waits[key], at, at+1)
	f.noteForeign(e)
	if e == f.awaited {
		f.awaited = nil
	}
	if e.Kind == KindSignal {
		f.lastRead = oldest + 1
	}
	return e
}

// isUnread reports whether the end of a wait has not been taken in this run. The caller holds the mutex.
func (f *flow) isUnread(i int) bool { return slices.Contains(f.waits[waitKeyOf(&f.delivered[i])], i) }

// beginWait ends the run with a wait that needs a number of entries. The caller holds the mutex.
func (f *flow) beginWait(ctx context.Context, o ReturnOptions, rollback rollbackOptions, entries int) error {
	kind, name, replayMs := o.Wait.Kind, o.Wait.Name, f.replayMs()
	names, failures := append([]string{name}, o.Wait.OtherNames...), len(f.undoableErrors)
	if err := f.checkChange(ctx, kind, names...); err != nil {
		return err
	}
	if kind == KindSignal && f.awaited != nil && f.unreached == nil {
		f.newest, f.unreached = f.awaited, f.awaited
		if err := f.checkChange(ctx, kind, names...); err != nil {
			return err
		}
	}
	if err := f.awaitUndoable(ctx, name, rollback, failures); err != nil {
		return err
	}
	more, err := f.checkRollback(kind, name, rollback)
	if err != nil {
		return err
	}
	if err := f.checkRoom(kind, name, entries+more); err != nil {
		return err
	}
	if kind == KindSignal && f.check == nil && (o.Delay == nil || *o.Delay > 0) && f.output.hasOwnFollowUps() {
		return f.end(invalidStep("wait %q would begin with unsent follow-up jobs, because Send waits for the end of the job. "+
			"If they must go out before the wait, send them inside a step. Otherwise move the Send below the wait", name))
	}
	end := &runEnded{wait: &suspension{
		ReturnOptions: o, rollback: rollback, replayMs: replayMs, isStoppable: ctx.Value(withoutStopKey{}) == nil,
	}}
	if f.check != nil {
		return f.check.halt(end)
	}
	f.ended = end
	return end
}
