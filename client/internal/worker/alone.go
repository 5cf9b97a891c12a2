package worker

import (
	"fmt"
	"time"
)

// addAlone takes a job that must run alone. It needs no free slot, because all are free when it begins. The caller holds the mutex.
func (w *Worker) addAlone(j *Job) {
	w.giveSlot(j)
	j.turn = make(chan time.Duration, 1)
	isNew, wait := process.enterAlone(j, j.arrived)
	w.wake()
	go func() {
		defer w.resume()
		if wait > 0 {
			w.explainAlone(j, fmt.Sprintf("no other job begins for up to %.1f s, until the running ones have ended", wait.Seconds()))
		}
		select {
		case <-j.ctx.Done():
			w.notBegun(j, true)
		case delay := <-j.turn:
			if delay == 0 {
				w.run(j)
				return
			}
			w.mu.Lock()
			w.freeSlot(j)
			w.mu.Unlock()
			if j.cancel(nil); isNew {
				w.explainAlone(j, "it waits in the queue while this process has other jobs")
			}
			w.returnUnused(j, &delay)
		}
	}()
}

func (w *Worker) explainAlone(j *Job, effect string) {
	attempt := "this attempt"
	if j.Confirm {
		attempt = "the last attempt"
	}
	w.o.OnError(fmt.Errorf("%s of message %s must run alone, because an earlier lease has expired; %s",
		attempt, j.ID, effect))
}

// resume begins and fetches the jobs that the gate has held up.
func (w *Worker) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.startNext()
	w.wake()
}

// The Python and TypeScript libraries have the same numbers.
const (
	aloneShare    = 12                     // lone jobs get one part in so many, which leaves time to fill the slots again
	aloneAdvance  = 6 * time.Second        // a new job counts as having waited this long
	idleTime      = 900 * time.Millisecond // a process that was empty for so long has no jobs to hold up
	longestDelay  = 15 * time.Second
	returnPause   = 50 * time.Millisecond // between the times at which postponed jobs are ready again
	longestSpread = 15 * time.Minute
	maxRemembered = 100_000
)

// aloneBudget decides when a job that must run alone may keep the other jobs of a process from beginning. It earns that time while it
// waits in its queue.
type aloneBudget struct {
	seen     map[string]time.Time // when each job first arrived, by its message ID
	spent    time.Time            // the time before it earns nothing
	failed   time.Duration        // the latest wait, if it was too short
	failedAt time.Time
	ranAt    time.Time // when the latest lone job ended
	due      time.Time // of the latest postponed job
}

// note records the arrival of a job, and reports whether it is the first one.
func (b *aloneBudget) note(id string, now time.Time) bool {
	if _, ok := b.seen[id]; ok {
		return false
	}
	if b.seen == nil || len(b.seen) >= maxRemembered { // nothing removes the jobs that other workers have run
		b.seen = map[string]time.Time{}
	}
	b.seen[id] = now
	return true
}

// grant returns how long a job may hold up the others, or 0. The running jobs are expected to need about as long as the oldest
// one has run, which is busy. An empty process has been idle instead.
func (b *aloneBudget) grant(id string, now time.Time, busy, idle time.Duration) time.Duration {
	seen := b.seen[id]
	from := later(b.spent, seen.Add(-aloneAdvance))
	if idle >= idleTime && now.Sub(from) < aloneAdvance {
		from = now.Add(-aloneAdvance)
	}
	if busy > 0 && !seen.After(b.failedAt) {
		busy = max(busy, b.failed)
	}
	earned := now.Sub(from) / aloneShare
	if earned <= busy+busy/4 {
		return 0
	}
	b.spent = from
	return earned
}

// spend records how long the other jobs were held up after a grant.
func (b *aloneBudget) spend(now time.Time, took time.Duration, hasRun bool) {
	if b.spent = b.spent.Add(aloneShare * took); hasRun {
		b.failed, b.ranAt = 0, now
	} else {
		b.failed, b.failedAt = took, now
	}
}

// delay returns how long a postponed job stays in its queue.
func (b *aloneBudget) delay(id string, now time.Time) time.Duration {
	spread := min(later(b.due, now).Sub(now)+returnPause, longestSpread)
	b.due = now.Add(spread)
	waited := now.Sub(later(b.seen[id], b.ranAt))
	return max(time.Second, min(waited/4, longestDelay), spread).Truncate(time.Second)
}

// comebackTime returns how long an empty process waits for a job that another worker may have postponed, or run.
func (b *aloneBudget) comebackTime() time.Duration { return max(2*longestDelay, b.failed) }

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
