package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	LimitHangTime   = 2 * time.Second
	drainedHangTime = 15 * time.Second
)

// watch renews leases, ends jobs and sends heartbeats, until the requests of the worker end.
func (w *Worker) watch() {
	tick := time.NewTicker(watchStep)
	defer tick.Stop()
	lastBeat := time.Now()
	for {
		if !w.rest(tick, lastBeat.Add(idleHeartbeat-time.Second/2)) {
			select {
			case <-tick.C:
			case <-w.Requests.Done():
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

func (w *Worker) checkJobs(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	late := slices.IndexFunc(w.waiting, func(j *Job) bool { return now.Sub(j.arrived) < longestAhead })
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
func (w *Worker) returnWaiting(n int) {
	if n == 0 {
		return
	}
	for _, j := range w.waiting[:n] {
		go w.returnUnused(j, nil)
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
func (w *Worker) returnWaitingIf(matches func(*Job) bool) {
	w.waiting = slices.DeleteFunc(w.waiting, func(j *Job) bool {
		j.over = matches(j)
		if j.over {
			go w.returnUnused(j, nil)
			w.source.CreditChanged()
		}
		return j.over
	})
}

// check does what is due for a job with a slot. The caller holds the mutex.
func (w *Worker) check(j *Job, now time.Time) {
	switch {
	case j.over:
	case j.began.IsZero(): // it waits to run alone, or for its confirmation
		mayWait := j.Confirm || j.Alone || j.hasWaited
		if waited := now.Sub(j.arrived); waited >= w.o.VisibilityTimeout/2 || !mayWait && waited >= longestAhead {
			j.cancel(errNotBegun)
		}
	case !j.giveUpAt.IsZero() && now.After(j.giveUpAt):
		j.over = true
		if j.batch != nil {
			w.batches.noteEnd(j, Outcome{HasFailed: true})
		}
		w.freeSlot(j)
		process.leave(j)
		go j.Runner.Abandon(context.Cause(j.ctx))
	default:
		if limit := w.o.TimeLimit; limit > 0 && j.timeUsed(now) >= limit {
			j.end(ErrTimeLimit, now.Add(LimitHangTime))
		}
		if !j.isLong && now.Sub(j.began) >= 10*time.Minute {
			j.isLong = true
			go w.host.NoteLongJob(j.ID)
		}
		w.checkLease(j, now)
	}
}

// timeUsed returns how much of its time limit a job has used. The caller holds the mutex.
func (j *Job) timeUsed(now time.Time) time.Duration {
	if j.batch != nil {
		return now.Sub(*cmp.Or(j.batch.Began.Load(), new(now)))
	}
	return now.Sub(j.began) - j.Runner.PausedTime(now)
}

// end ends the context of a job. The worker waits for it until a time. The caller holds the mutex.
func (j *Job) end(cause error, giveUpAt time.Time) {
	if j.cancel(cause); j.giveUpAt.IsZero() || giveUpAt.Before(j.giveUpAt) {
		j.giveUpAt = giveUpAt
	}
}

// checkLease renews a lease after half of its time or for new progress or output, and ends the job just before it expires. The caller holds the mutex.
func (w *Worker) checkLease(j *Job, now time.Time) {
	over := j.leased.Add(w.o.VisibilityTimeout)
	switch {
	case j.lost:
	case now.Add(watchStep).After(over):
		w.lose(j, errors.New("no node has confirmed the renewal in time"))
	case j.renewAt.IsZero():
	case now.After(j.renewAt), now.Sub(j.reported) >= progressPause && j.Runner.HasNewProgress(),
		!j.isFailing && j.Runner.HasDueOutput(now):
		j.renewAt, j.reported = time.Time{}, now
		go func() {
			ctx, cancel := context.WithDeadline(w.Requests, over)
			defer cancel()
			w.renewed(j, j.Renew(ctx))
		}()
	}
}

// lose ends a job whose message another worker can get. The caller holds the mutex.
func (w *Worker) lose(j *Job, why error) {
	if !j.lost && !j.over {
		j.lost = true
		if w.o.KeepSlot {
			j.cancel(ErrLeaseLost)
		} else {
			j.end(ErrLeaseLost, time.Now().Add(LimitHangTime))
		}
		w.held++ // Work waits for OnError
		go func() {
			defer w.Settled()
			w.o.OnError(fmt.Errorf("extend lease of message %s: %w", j.ID, why))
		}()
	}
}

// Lose ends a job whose message the cluster no longer leases to the worker.
func (j *Job) Lose(why error) {
	j.worker.mu.Lock()
	defer j.worker.mu.Unlock()
	j.worker.lose(j, why)
}

// Renew extends the lease of a job now.
func (j *Job) Renew(ctx context.Context) error {
	asked := time.Now()
	err := j.Runner.Renew(ctx)
	if err == nil {
		j.NoteRenewal(asked)
	}
	return err
}

// NoteRenewal records that a request has extended the lease, as the save of a step also does.
func (j *Job) NoteRenewal(asked time.Time) {
	j.worker.mu.Lock()
	defer j.worker.mu.Unlock()
	j.leased = later(j.leased, asked)
	j.renewAt = j.leased.Add(j.worker.o.VisibilityTimeout / 2)
}

// renewed handles the result of a renewal while the job runs.
func (w *Worker) renewed(j *Job, err error) {
	w.mu.Lock()
	if w.host.IsGone(err) {
		w.lose(j, err)
	}
	again := err != nil && !j.over && !j.lost
	j.isFailing = again
	if again {
		j.renewAt = time.Now().Add(min(w.o.VisibilityTimeout/10, longestLeasePause))
		w.held++ // Work waits for OnError
	}
	w.mu.Unlock()
	if again {
		w.o.OnError(fmt.Errorf("extend lease of message %s, will retry: %w", j.ID, err))
		w.Settled()
	}
}

// heartbeat asks the node which jobs are cancelled or stopped. It reports whether it has sent anything.
func (w *Worker) heartbeat(now time.Time, isDue bool) bool {
	w.mu.Lock()
	u, isDue := w.latest, isDue && w.source != nil
	var jobs []*Job
	for _, j := range w.running {
		if !j.began.IsZero() && !j.over && !j.lost && now.Sub(j.began) >= busyHeartbeat/2 {
			jobs = append(jobs, j)
		}
	}
	for _, j := range w.waiting { // these jobs wait for their batch
		if !j.lost && now.Sub(j.arrived) >= longestAhead {
			jobs = append(jobs, j)
		}
	}
	w.mu.Unlock()
	if u == nil || len(jobs) == 0 && !isDue {
		return false
	}
	for first := true; first || len(jobs) > 0; first = false {
		some := jobs[:min(len(jobs), maxBatch)]
		handles := make([]string, len(some))
		for i, j := range some {
			handles[i] = j.Receipt
		}
		u.Heartbeat(w.o.Name, handles, func(r *stream.Request) { w.heard(some, &r.Result, r.Err) })
		jobs = jobs[len(some):]
	}
	return true
}

// heartbeatError is the cause with which a heartbeat ends receiving. The caller's own cause can be an error of the API, too.
type heartbeatError struct{ error }

// heard handles the result of a heartbeat.
func (w *Worker) heard(jobs []*Job, result *stream.Result, err *stream.Error) {
	isFinal := err != nil && (err.Code == "forbidden" || err.Code == "queue_not_found")
	if isFinal {
		w.stop(heartbeatError{w.host.Explain(err)})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil && err.Code == "no_leader" && w.source != nil { // the subscription then ends without an error
		w.held++ // Work waits for OnError
		go func() {
			defer w.Settled()
			w.o.OnError(fmt.Errorf("heartbeat for %s, will connect again: %w", w.o.Queue, w.host.Explain(err)))
		}()
	}
	for _, i := range result.Lost {
		if i >= 0 && i < len(jobs) {
			w.lose(jobs[i], errors.New("the message was cancelled, or another worker has it"))
		}
	}
	for _, i := range result.Interrupt {
		if i >= 0 && i < len(jobs) && !jobs[i].over && !jobs[i].lost && !w.o.IgnoreInterrupts {
			jobs[i].interrupted.Store(true)
			jobs[i].cancel(ErrInterrupted) // It keeps its slot and its lease until it returns.
		}
	}
	for _, j := range jobs {
		if isFinal && err.Code == "queue_not_found" {
			w.lose(j, w.host.Explain(err))
		}
	}
}

// startNoMore returns the jobs that have not begun, except for the batches that have a free slot.
func (w *Worker) startNoMore() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.batches != nil {
		w.batches.advance()
	}
	w.returnWaiting(len(w.waiting))
	w.cancelNotBegun(func(j *Job) bool { return j.batch == nil })
}

// Pause begins and fetches no job while a request for a pause runs. It returns the prefetched jobs
// of the affected groups only afterwards, because other workers would otherwise get them.
func (w *Worker) Pause(affects func(group string) bool, request func()) {
	isAffected := func(j *Job) bool { return affects(j.Runner.Group()) }
	defer w.resume()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancelNotBegun(isAffected)
	w.pausing++
	w.mu.Unlock()
	request()
	w.mu.Lock()
	w.pausing--
	w.returnWaitingIf(isAffected)
}

// cancelNotBegun is returnWaitingIf for the jobs that already have a slot.
func (w *Worker) cancelNotBegun(matches func(*Job) bool) {
	for _, j := range w.running {
		if j.began.IsZero() && matches(j) {
			j.cancel(errNotBegun)
		}
	}
}

// drain ends the jobs after the drain time. It returns when they have returned, or the worker has given up on them.
func (w *Worker) drain() {
	for giveUpAt, anyLeft := time.Now().Add(drainedHangTime), true; anyLeft; {
		w.mu.Lock()
		for _, j := range w.running {
			j.end(ErrDrained, giveUpAt)
		}
		anyLeft = slices.ContainsFunc(w.running, func(j *Job) bool { return !j.over })
		w.mu.Unlock()
		anyLeft = anyLeft && retry.Sleep(w.Requests, watchStep)
	}
}
