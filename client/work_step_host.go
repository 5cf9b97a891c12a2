package client

import (
	"context"
	"fmt"
	"time"
)

// mayBeginStep implements stepHost.
func (j *job) mayBeginStep() error {
	if cause := context.Cause(j.ctx); cause != nil {
		return cause
	}
	if j.worker.receiving.Err() != nil {
		return errStepAfterStop
	}
	return nil
}

// interruption implements stepHost. A time limit is not saved as the step's failure, because the job has no time left to
// compensate.
func (j *job) interruption(err error) error {
	switch {
	case j.ctx.Err() != nil:
		return err
	case j.worker.isSharedStop(err):
		return errStepAfterStop
	}
	return nil
}

// saveStep implements stepHost. It also saves after the context of the job has ended, because the work is done.
func (j *job) saveStep(s StepOutcome) error {
	w, what := j.worker, fmt.Sprintf("save step %q of message %s", s.Name, j.MessageID)
	w.mu.Lock()
	isOver := j.over
	if !isOver {
		w.held++ // Work waits for OnError
	}
	w.mu.Unlock()
	if isOver {
		return ErrLeaseLost
	}
	defer w.settled()
	var asked time.Time
	var err error
	_ = w.retry(what, false, func() error {
		asked, err = j.saveWhenRoom(s)
		if isGone(err) || isInvalidStep(err) || lacksRoom(err) {
			return nil // the cluster has decided
		}
		return err
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err == nil:
		if asked.After(j.leased) {
			j.leased, j.renewAt = asked, asked.Add(w.o.VisibilityTimeout/2)
		}
		return nil
	case isGone(err):
		w.lose(j, err)
		return ErrLeaseLost
	case lacksRoom(err):
		return context.Cause(j.ctx)
	case isInvalidStep(err):
		return invalidStep("step %q cannot be saved: %w", s.Name, err)
	}
	return fmt.Errorf("step %q was not saved: %w", s.Name, err)
}

// saveWhenRoom repeats the save of a step while the disks are full, until the context of the job ends. The job still runs, so
// its lease is renewed. It returns the time of the last request.
func (j *job) saveWhenRoom(s StepOutcome) (asked time.Time, err error) {
	w := j.worker
	var reported time.Time
	for pause := firstPause; ; pause = min(2*pause, longestReceivePause) {
		asked = time.Now()
		err = w.c.saveStep(w.requests, operation{w.queue, renewLease, true}, j.ReceiptHandle, w.o.VisibilityTimeout, s)
		if lacksRoom(err) && time.Since(reported) >= waitLogPause {
			reported = time.Now()
			w.o.OnError(fmt.Errorf("job of message %s keeps its lease, and is waiting for room for its step %q: %w", j.MessageID, s.Name, err))
		}
		if !lacksRoom(err) || !sleep(j.ctx, pause) {
			return asked, err
		}
	}
}

func isInvalidStep(err error) bool { return isInvalid(err) || hasCode(err, CodeInvalidStep) }

// traceStep implements stepHost.
func (j *job) traceStep(ctx context.Context, name string) (context.Context, func(error)) {
	tracer, ok := j.worker.c.tracer.(StepTracer)
	if !ok {
		return ctx, func(error) {}
	}
	ctx, end := tracer.StartStep(ctx, j.worker.queue, j.Delivery, name)
	return ctx, func(err error) {
		if severity(err) == 0 { // RetryAfter without an error
			err = nil
		}
		end(err)
	}
}

// suspend returns a job whose run has ended with a wait. Its children get the same care as follow-up messages.
func (w *worker) suspend(j *job, o *ReturnOptions) {
	e := &ending{wait: o, overflow: true}
	for _, child := range o.Wait.Children {
		e.followUps = append(e.followUps, FollowUp{o.Wait.Queue, child})
	}
	w.finishAndSend(j, e)
}

// requestEnd sends the delete or the wait with which a run ends.
func (w *worker) requestEnd(j *job, e *ending) error {
	if e.wait == nil {
		return w.c.delete(w.requests, w.queue, j.ReceiptHandle, e)
	}
	o, wait := *e.wait, *e.wait.Wait
	o.Wait, wait.Children = &wait, nil
	for _, f := range e.followUps { // they may have a trace context now
		wait.Children = append(wait.Children, f.Message)
	}
	_, err := w.c.returnMessage(w.requests, w.queue, ByReceipt(j.ReceiptHandle), o)
	return err
}
