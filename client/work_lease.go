package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

const (
	// watchStep is how often a worker looks at the times of its jobs. It replaces timers for each job.
	watchStep = 100 * time.Millisecond
	// longestAhead is how long a job waits for its start, before it returns to the queue for other workers.
	longestAhead = 800 * time.Millisecond
	// longestLeasePause limits the time between two attempts to extend a lease.
	longestLeasePause = time.Second

	// progressPause is the shortest time between two renewals for the progress of a job.
	progressPause = time.Second

	// A heartbeat names the jobs that are older than half of busyHeartbeat. Without such jobs, it is needed less often.
	busyHeartbeat = time.Second
	idleHeartbeat = 20 * time.Second

	// The worker waits this long for a job whose context has ended, after its time limit or a lost lease, and after the drain time.
	limitHangTime   = 2 * time.Second
	drainedHangTime = 15 * time.Second
)

// watch renews leases, ends jobs and sends heartbeats, until the requests of the worker end.
func (w *worker) watch() {
	tick := time.NewTicker(watchStep)
	defer tick.Stop()
	lastBeat := time.Now()
	for {
		if !w.rest(tick, lastBeat.Add(idleHeartbeat-time.Second/2)) {
			select {
			case <-tick.C:
			case <-w.requests.Done():
				return
			}
		}
		now := time.Now()
		w.checkJobs(now)
		// Idle workers send at the start of a second, because a node needs far less CPU time for heartbeats that come together.
		since := now.Sub(lastBeat)
		isDue := since >= idleHeartbeat+time.Second/2 || since >= idleHeartbeat-time.Second/2 && now.Nanosecond() < int(watchStep)
		if since >= busyHeartbeat && w.heartbeat(now, isDue) {
			lastBeat = now
		}
	}
}

func (w *worker) checkJobs(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	late := slices.IndexFunc(w.waiting, func(j *job) bool { return now.Sub(j.arrived) < longestAhead })
	if late < 0 {
		late = len(w.waiting)
	}
	if w.batches == nil {
		w.returnWaiting(late)
	}
	w.forgetPace(now)
	for i := len(w.running) - 1; i >= 0; i-- { // check can remove the job
		w.check(w.running[i], now)
	}
	if process.check(now) { // the credit has fallen
		w.wake()
	}
	if n := w.slots(); w.throttled { // nothing tells the worker that it has more slots again
		w.throttled = n < w.o.Concurrency
		w.wake()
	}
	w.startNext()
}

// returnWaiting returns the first n jobs that wait. The caller holds the mutex.
func (w *worker) returnWaiting(n int) {
	if n == 0 {
		return
	}
	for _, j := range w.waiting[:n] {
		go w.returnUnused(j)
	}
	clear(w.waiting[:n])
	w.waiting = w.waiting[n:]
	w.jobTime = 0 // the jobs that run now take longer
	if w.pool != nil {
		w.pool.returned()
	}
	w.wake()
}

// returnWaitingIf returns the waiting jobs that match. The caller holds the mutex.
func (w *worker) returnWaitingIf(matches func(*job) bool) {
	w.waiting = slices.DeleteFunc(w.waiting, func(j *job) bool {
		j.over = matches(j)
		if j.over {
			go w.returnUnused(j)
			w.source.CreditChanged()
		}
		return j.over
	})
}

// check does what is due for a job with a slot. The caller holds the mutex.
func (w *worker) check(j *job, now time.Time) {
	switch {
	case j.over, j.verifying:
	case j.began.IsZero(): // it waits to run alone, or for its confirmation
		if now.Sub(j.arrived) >= w.o.VisibilityTimeout/2 || !j.Confirm && !j.Alone && now.Sub(j.arrived) >= longestAhead {
			j.cancel(errNotBegun)
		}
	case !j.giveUpAt.IsZero() && now.After(j.giveUpAt):
		j.over = true
		if j.batch != nil {
			w.batches.noteEnd(j, ReturnOptions{Error: "it has not returned"})
		}
		w.freeSlot(j)
		process.leave(j)
		go w.abandon(j)
	default:
		if limit := w.o.TimeLimit; limit > 0 && j.timeUsed(now) >= limit {
			j.end(ErrTimeLimit, now.Add(limitHangTime))
		}
		w.warnIfLong(j, now)
		w.checkLease(j, now)
	}
}

// end ends the context of a job. The worker waits for it until a time. The caller holds the mutex.
func (j *job) end(cause error, giveUpAt time.Time) {
	if j.cancel(cause); j.giveUpAt.IsZero() || giveUpAt.Before(j.giveUpAt) {
		j.giveUpAt = giveUpAt
	}
}

// checkLease renews a lease after half of its time or for new progress, and ends the job just before it expires. The caller holds the mutex.
func (w *worker) checkLease(j *job, now time.Time) {
	over := j.leased.Add(w.o.VisibilityTimeout)
	switch {
	case j.lost:
	case now.Add(watchStep).After(over):
		w.lose(j, errors.New("no node has confirmed the renewal in time"))
	case j.renewAt.IsZero():
	case now.After(j.renewAt), now.Sub(j.reported) >= progressPause && j.made.unsent() != nil:
		j.renewAt, j.reported = time.Time{}, now
		go func() {
			ctx, cancel := context.WithDeadline(w.requests, over)
			defer cancel()
			w.renewed(j, w.renew(ctx, j, 0))
		}()
	}
}

// lose ends a job whose message another worker can get. The caller holds the mutex.
func (w *worker) lose(j *job, why error) {
	if !j.lost && !j.over {
		j.lost = true
		if w.o.KeepSlot {
			j.cancel(ErrLeaseLost)
		} else {
			j.end(ErrLeaseLost, time.Now().Add(limitHangTime))
		}
		w.held++ // Work waits for OnError
		go func() {
			defer w.settled()
			w.o.OnError(fmt.Errorf("extend lease of message %s: %w", j.MessageID, why))
		}()
	}
}

// renew extends the lease of a job, and stores its progress. With extra, the lease begins that much later.
func (w *worker) renew(ctx context.Context, j *job, extra time.Duration) error {
	asked, o, progress := time.Now(), operation{w.queue, renewLease, true}, j.made.unsent()
	err := w.c.changeLease(ctx, o, j.ReceiptHandle, w.o.VisibilityTimeout+extra, progress)
	if progress != nil && isInvalid(err) {
		err = w.c.changeLease(ctx, o, j.ReceiptHandle, w.o.VisibilityTimeout+extra, nil)
	}
	if err == nil {
		j.made.sent(progress)
		w.mu.Lock()
		defer w.mu.Unlock()
		j.leased, j.renewAt = asked.Add(extra), asked.Add(extra+w.o.VisibilityTimeout/2)
	}
	return err
}

// renewed handles the result of a renewal while the job runs.
func (w *worker) renewed(j *job, err error) {
	w.mu.Lock()
	if isGone(err) {
		w.lose(j, err)
	}
	again := err != nil && !j.over && !j.lost
	if again {
		j.renewAt = time.Now().Add(min(w.o.VisibilityTimeout/10, longestLeasePause))
		w.held++ // Work waits for OnError
	}
	w.mu.Unlock()
	if again {
		w.o.OnError(fmt.Errorf("extend lease of message %s, will retry: %w", j.MessageID, err))
		w.settled()
	}
}

// isGone reports whether the worker no longer has the message.
func isGone(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Status == http.StatusNotFound && !e.foreign || e.Code == CodeMessageNotLeased)
}

// heartbeat asks the node which jobs are cancelled. It reports whether it has sent anything.
func (w *worker) heartbeat(now time.Time, isDue bool) bool {
	w.mu.Lock()
	u := w.source
	var jobs []*job
	for _, j := range w.running {
		if !j.began.IsZero() && !j.over && !j.lost && now.Sub(j.began) >= busyHeartbeat/2 {
			jobs = append(jobs, j)
		}
	}
	w.mu.Unlock()
	if u == nil || len(jobs) == 0 && !isDue {
		return false
	}
	for first := true; first || len(jobs) > 0; first = false {
		some := jobs[:min(len(jobs), MaxBatch)]
		handles := make([]string, len(some))
		for i, j := range some {
			handles[i] = j.ReceiptHandle
		}
		u.Heartbeat(handles, func(lost []int, err *stream.Error) { w.heard(some, lost, err) })
		jobs = jobs[len(some):]
	}
	return true
}

// heartbeatError is the cause with which a heartbeat ends receiving. The caller's own cause can be an *Error, too.
type heartbeatError struct{ error }

// heard handles the result of a heartbeat.
func (w *worker) heard(jobs []*job, lost []int, err *stream.Error) {
	isFinal := err != nil && (err.Code == CodeForbidden || err.Code == CodeQueueNotFound)
	if isFinal {
		w.stop(heartbeatError{streamError(w.values, err)})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil && err.Code == CodeNoLeader && w.source != nil { // the subscription then ends without an error
		w.held++ // Work waits for OnError
		go func() {
			defer w.settled()
			w.o.OnError(fmt.Errorf("heartbeat for %s, will connect again: %w", w.queue, streamError(w.values, err)))
		}()
	}
	for _, i := range lost {
		if i >= 0 && i < len(jobs) {
			w.lose(jobs[i], errors.New("the message was cancelled, or another worker has it"))
		}
	}
	for _, j := range jobs {
		if isFinal && err.Code == CodeQueueNotFound {
			w.lose(j, streamError(w.values, err))
		}
	}
}

// startNoMore returns the jobs that have not begun, except for the batches that have a free slot.
func (w *worker) startNoMore() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.batches != nil {
		w.batches.advance()
	}
	w.returnWaiting(len(w.waiting))
	w.cancelNotBegun(func(j *job) bool { return j.batch == nil })
}

// cancelNotBegun is returnWaitingIf for the jobs that already have a slot.
func (w *worker) cancelNotBegun(matches func(*job) bool) {
	for _, j := range w.running {
		if j.began.IsZero() && matches(j) {
			j.cancel(errNotBegun)
		}
	}
}

// drain ends the jobs after the drain time. It returns when they have returned, or the worker has given up on them.
func (w *worker) drain() {
	for giveUpAt, anyLeft := time.Now().Add(drainedHangTime), true; anyLeft; {
		w.mu.Lock()
		for _, j := range w.running {
			j.end(ErrDrained, giveUpAt)
		}
		anyLeft = slices.ContainsFunc(w.running, func(j *job) bool { return !j.over })
		w.mu.Unlock()
		anyLeft = anyLeft && retry.Sleep(w.requests, watchStep)
	}
}
