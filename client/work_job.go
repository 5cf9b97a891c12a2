package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// job is a message that a worker holds. It implements worker.Runner.
type job struct {
	pushedJob
	lease    worker.Job
	worker   *consumer
	trace    map[string]string // from the Tracer, for follow-up messages
	endTrace func(error)       // nil: the job has no span
	made     jobOutput

	sentPauses []*jobError
	claim      atomic.Pointer[suspension] // It ends the run, whatever middleware returns.
}

func (w *consumer) newJob(m *pushedJob) *job {
	j := &job{pushedJob: *m, worker: w} // in one slice, a long job would keep the bodies of the others in memory
	j.output, j.made.host, j.LastAttempt = &j.made, j, j.LastAttempt || j.Confirm
	j.lease = worker.Job{
		Runner: j, ID: j.MessageID, Receipt: j.ReceiptHandle, Confirm: j.Confirm, SkippedMs: j.skippedMs,
		Alone: j.Alone && !w.o.IgnoreAlone,
	}
	return j
}

// Run implements worker.Runner.
func (j *job) Run(ctx context.Context) {
	w, err := j.worker, errGoexit
	defer func() {
		if p := recover(); p != nil {
			err = &PanicError{Value: p, Stack: debug.Stack()}
		}
		w.ended(j, err)
	}()
	ctx = j.withLabel(ctx, w.queue)
	if w.c.tracer != nil {
		ctx, j.trace, j.endTrace = w.c.tracer.StartJob(ctx, w.queue, j.Delivery)
	}
	if err = w.job(ctx, j.Delivery); err != nil {
		_ = err.Error() // that of a nil pointer panics, and here this fails only the job
	}
}

var errGoexit = errors.New("the job has called runtime.Goexit")

// ended handles the result of a job, unless the worker has given up on it.
func (w *consumer) ended(j *job, err error) {
	if err != nil {
		j.pause(err)
	}
	wait := j.claim.Load()
	if wait != nil {
		err = nil
	} else {
		wait, err = j.flowIfAny().outcome(err)
	}
	if err != nil && j.lease.IsInterrupted() {
		wait, err = newSuspension(KindStop, ""), nil
	}
	j.made.live.Load().Close()
	cause := j.lease.EndContext()
	followUps, result, unfit := j.final()
	if err == nil && wait == nil {
		err = unfit
	}
	j.endSpan(err)
	keepsSlot := j.Confirm || len(followUps) > 0 || wait != nil && len(wait.Wait.Children) > 0 // a crash must not make a finished job dead
	outcome := worker.Outcome{KeepsSlot: keepsSlot, IsDone: err == nil && wait == nil}
	if err != nil {
		returned := returnAfter(err)
		outcome.HasFailed, outcome.Delay = returned.Error != "", returned.Delay
	}
	isOurs, isLateSuccess := j.lease.End(outcome)
	if isLateSuccess {
		w.finish(j, result, followUps, false)
	}
	if !isOurs {
		return
	}
	switch {
	case wait != nil && keepsSlot:
		w.suspend(j, wait)
	case wait != nil:
		go w.suspend(j, wait)
	case err == nil && keepsSlot:
		w.finish(j, result, followUps, false)
	case err == nil:
		w.deleteSoon(j, result)
	case keepsSlot:
		w.failed(j, err, cause)
	default:
		go w.failed(j, err, cause)
	}
	j.lease.Leave(outcome)
}

// failed returns the message of a job that has not succeeded. cause is why its context had ended, or nil.
func (w *consumer) failed(j *job, err, cause error) {
	if cause == ErrLeaseLost {
		w.o.OnError(fmt.Errorf("job of message %s, which another worker can receive: %w", j.MessageID, err))
		w.Settled()
		return
	}
	if cause == ErrTimeLimit && !errors.Is(err, ErrTimeLimit) {
		err = fmt.Errorf("%w: %w", ErrTimeLimit, err)
	}
	o := returnAfter(err)
	if o.Error != "" || errors.Is(err, errAwaitUpgrade) {
		w.o.OnError(fmt.Errorf("job of message %s: %w", j.MessageID, err))
	}
	if !o.Dead && (cause == ErrDrained || cause == nil && w.IsSharedStop(err)) {
		o = ReturnOptions{} // the worker has stopped the job
	}
	w.returnMessage(j, o, err)
}

// Abandon implements worker.Runner. If the steps of the job have decided how its run ends, that holds.
func (j *job) Abandon(cause error) {
	w := j.worker
	hang := fmt.Errorf("%w, and has not returned", cause)
	ended := j.begunFlow().earlyEnd(hang)
	if j.lease.IsInterrupted() && (ended == nil || ended.wait == nil) {
		ended = &runEnded{wait: newSuspension(KindStop, "")}
	}
	if ended == nil || cause == ErrLeaseLost {
		w.failed(j, hang, cause)
		return
	}
	if w.o.OnError(fmt.Errorf("job of message %s: %w", j.MessageID, hang)); ended.wait != nil {
		w.suspend(j, ended.wait)
	} else {
		w.failed(j, ended.err, cause)
	}
}

// Renew implements worker.Runner.
func (j *job) Renew(ctx context.Context) error {
	length := j.worker.o.VisibilityTimeout
	c, o, progress := j.worker.c, operation{j.worker.queue, renewLease, true}, j.made.unsent()
	output := j.made.live.Load().Next(time.Now())
	err := c.changeLease(ctx, o, j.ReceiptHandle, length, progress, output)
	if (progress != nil || output.Text != "") && isInvalid(err) {
		err = c.changeLease(ctx, o, j.ReceiptHandle, length, nil, joboutput.Part{})
	}
	if err == nil {
		j.made.live.Load().Confirm(output)
		j.made.sent(progress)
	}
	return err
}

// HasNewProgress implements worker.Runner.
func (j *job) HasNewProgress() bool { return j.made.unsent() != nil }

// HasDueOutput implements worker.Runner.
func (j *job) HasDueOutput(now time.Time) bool { return j.made.live.Load().IsDue(now) }

// PausedTime implements worker.Runner.
func (j *job) PausedTime(now time.Time) time.Duration {
	if f := j.begunFlow(); f != nil {
		return f.pauses.total(now)
	}
	return 0
}
