package worker

import (
	"context"
	"errors"
	"os/exec"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// Outcome is how the run of a job has ended.
type Outcome struct {
	IsDone, HasFailed bool
	Delay             *time.Duration // until the next attempt, if the job has chosen one
	KeepsSlot         bool           // No other job gets the slot before Leave.
}

// EndContext ends the context of a job that has returned. It returns why that had ended before, or nil.
func (j *Job) EndContext() error {
	cause := context.Cause(j.ctx)
	j.cancel(nil)
	return cause
}

// End records the outcome of a job. isOurs is false if the worker has given up on it. With
// isLateSuccess, its message must still be deleted, and Settled must follow.
func (j *Job) End(o Outcome) (isOurs, isLateSuccess bool) {
	w, took := j.worker, max(time.Since(j.began), time.Microsecond)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pool != nil {
		w.pool.ended(took)
	}
	isOurs = j.slot >= 0 && !j.over
	if isOurs && j.batch != nil {
		w.batches.noteEnd(j, o)
	}
	if j.over = true; isOurs && !o.KeepsSlot {
		w.freeSlot(j)
	}
	if w.jobTime == 0 {
		w.jobTime = took
	}
	w.jobTime += (took - w.jobTime) / 8
	// A receipt works until another worker has the message. Work must not have returned.
	isLateSuccess = !isOurs && o.IsDone && context.Cause(j.ctx) == ErrLeaseLost && (w.held > 0 || w.Receiving.Err() == nil)
	if isLateSuccess {
		w.held++
	}
	return isOurs, isLateSuccess
}

// Leave lets other jobs take the place of one that End has called ours.
func (j *Job) Leave(o Outcome) {
	if process.leave(j); o.KeepsSlot {
		j.worker.mu.Lock()
		defer j.worker.mu.Unlock()
		j.worker.freeSlot(j)
	}
}

// Hold lets Work wait for a request and its OnError, until Settled. It returns false if the job is over.
func (j *Job) Hold() bool {
	j.worker.mu.Lock()
	defer j.worker.mu.Unlock()
	if !j.over {
		j.worker.held++
	}
	return !j.over
}

// Settled records that a message is deleted, returned or lost.
func (w *Worker) Settled() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held--
	if w.held == 0 && w.left <= 0 {
		w.stop(nil)
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// IsSharedStop reports whether a child process of a job has failed because the signal that stops the worker has also reached it.
func (w *Worker) IsSharedStop(err error) bool {
	child, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	if code := child.ExitCode(); code == -1 || code > 128 { // a signal, which this process may not have noticed yet
		retry.Sleep(w.Receiving, signalDelay)
	}
	if w.Receiving.Err() == nil {
		return false
	}
	select {
	case <-w.stopped:
		return time.Since(w.stoppedAt) <= time.Second
	case <-time.After(watchStep): // an error has ended receiving
		return false
	}
}

// returnUnused returns a message whose job has not begun. A worker with a limit can then receive it again.
func (w *Worker) returnUnused(j *Job, delay *time.Duration) {
	j.Runner.ReturnUnused(delay)
	w.mu.Lock()
	w.left++
	w.source.CreditChanged()
	w.mu.Unlock()
	w.Settled()
}
