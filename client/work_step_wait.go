package client

import (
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

// WaitUntil is Wait until a time, by the clock of this machine. Only the first run that gets here uses the time.
func (d *Delivery) WaitUntil(ctx context.Context, name string, t time.Time) error {
	return d.Wait(ctx, name, time.Until(t))
}

// waitKey names the entries that end the waits of one kind. Timeouts belong to KindSignal, and
// a stop belongs to the kind that it ends.
type waitKey struct {
	kind StepKind
	name string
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
	if e := f.take(kind, names...); e != nil {
		if e.Kind == KindStop {
			return nil, f.stoppedBy(e)
		}
		return e, nil
	}
	entries := 0
	if delay != nil {
		entries = 1
	}
	wait := &JobWait{Kind: kind, Name: names[0], OtherNames: names[1:]}
	return nil, f.beginWait(ctx, ReturnOptions{Wait: wait, Delay: delay}, rollbackOptions{}, entries)
}

// take returns the oldest entry with one of the names that this run has not taken, or nil. Timeouts
// and stops count only for the first name. The caller holds the mutex.
func (f *flow) take(kind StepKind, names ...string) *StepEntry {
	oldest := len(f.delivered)
	for n, name := range names {
		for _, i := range f.waits[waitKey{kind, name}] {
			if n == 0 || f.delivered[i].Kind == KindSignal {
				oldest = min(oldest, i)
				break
			}
		}
	}
	if oldest == len(f.delivered) {
		return nil
	}
	e := &f.delivered[oldest]
	key := waitKey{kind, e.Name}
	at := slices.Index(f.waits[key], oldest)
	f.waits[key] = slices.Delete(f.waits[key], at, at+1)
	f.warnIfForeign(e)
	return e
}

// beginWait ends the run with a wait that needs a number of entries. The caller holds the mutex.
func (f *flow) beginWait(ctx context.Context, o ReturnOptions, rollback rollbackOptions, entries int) error {
	if feature := o.workflowFeature(); feature != "" && !f.hasTries {
		return f.end(awaitUpgrade(feature))
	}
	kind, name := o.Wait.Kind, o.Wait.Name
	more, err := f.checkRollback(kind, name, rollback)
	if err != nil {
		return err
	}
	if err := f.checkRoom(kind, name, entries+more); err != nil {
		return err
	}
	if len(f.output.unsentFollowUps()) > 0 {
		f.warn("unsent", name, "%s %q begins with unsent follow-up jobs, because d.Send (job.send) "+
			"waits for the end of the job. To send them now, send inside a step", nounOf(kind), name)
	}
	f.ended = &runEnded{wait: &suspension{ReturnOptions: o, rollback: rollback, isStoppable: ctx.Value(withoutStopKey{}) == nil}}
	return f.ended
}
