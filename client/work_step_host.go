package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// facts implements stepHost.
func (j *job) facts() runFacts {
	return runFacts{
		queue: j.worker.queue, warnings: &j.worker.c.warnings, tries: j.Tries, skippedMs: j.skippedMs,
		isTooOld: j.level < stepsLevel, countsJobAttempts: j.Uncounted,
		began: j.lease.Began(), runCtx: j.lease.Context(),
	}
}

// restarts implements stepHost. With Config.WithoutRollbacks, deliveries lack the number.
func (j *job) restarts() (int64, error) {
	if j.worker.c.features != featuresWithoutRollbacks {
		return j.Restarts, nil
	}
	w := j.worker
	m, err := w.c.PeekOne(w.Requests, w.queue, ByID(j.MessageID))
	if err == nil && (m.State != Leased || m.Worker != w.name || context.Cause(j.lease.Context()) == ErrLeaseLost) {
		err = ErrLeaseLost // another run may have restarted the job
	}
	return m.Restarts, err
}

// mayBeginStep implements stepHost.
func (j *job) mayBeginStep(string) error {
	if cause := context.Cause(j.lease.Context()); cause != nil {
		return cause
	}
	if j.worker.Receiving.Err() != nil {
		return errStepAfterStop
	}
	return nil
}

// interruption implements stepHost. A time limit is not saved as the step's failure, because the job has no time left to
// compensate.
func (j *job) interruption(err error) error {
	switch {
	case j.lease.Context().Err() != nil:
		return err
	case j.worker.IsSharedStop(err):
		return errStepAfterStop
	}
	return nil
}

// saveStep implements stepHost. It also saves after the context of the job has ended, because the work is done.
func (j *job) saveStep(s stepOutcome, sends []FollowUp) error {
	if len(sends) > 0 {
		return j.saveAndSend(&ending{step: &s, followUps: sends, overflow: true})
	}
	return j.store("save", s.Name, func(operation) error { return j.requestSave(s, nil) })
}

// saveAndSend saves a step or a try with its messages, which get the same care as follow-up messages.
func (j *job) saveAndSend(e *ending) error {
	w := j.worker
	if !j.lease.Hold() {
		return ErrLeaseLost
	}
	defer w.Settled()
	switch err := w.sendWhenRoom(j.lease.Context(), j, e); {
	case err == nil:
		return nil
	case err == ErrDrained:
		return context.Cause(j.lease.Context())
	case hasCode(err, codeJobStopped):
		return errJobStopped
	case isUnfit(err):
		if why := w.missingTarget(e, err); why != nil {
			return why
		}
		return fatal(e.rejection(err))
	case isGone(err):
		j.lease.Lose(err)
		return ErrLeaseLost
	default:
		return fmt.Errorf("step %q was not saved: %w", e.step.Name, err)
	}
}

// saveTry implements stepHost.
func (j *job) saveTry(t stepTry, options rollbackOptions) error {
	if options.isSet() {
		step := &stepOutcome{StepOutcome: StepOutcome{Name: t.Name}}
		return j.saveAndSend(&ending{step: step, try: &t, rollback: options, overflow: true})
	}
	w := j.worker
	return j.store("count the try of", t.Name, func(o operation) error {
		return w.c.saveTry(j.saveContext(), o, j.ReceiptHandle, w.o.VisibilityTimeout, t, options)
	})
}

// store repeats a renewal that carries the outcome or the counter of a step. verb is for the log.
func (j *job) store(verb, step string, renew func(operation) error) error {
	w, what := j.worker, verb+" step "+strconv.Quote(step)+" of message "+j.MessageID
	if !j.lease.Hold() {
		return ErrLeaseLost
	}
	defer w.Settled()
	var asked time.Time
	var err error
	_ = w.retry(what, false, func() error {
		asked, err = j.saveWhenRoom(step, renew)
		if isGone(err) || isInvalidStep(err) || lacksRoom(err) || hasCode(err, codeJobStopped) {
			return nil // the cluster has decided
		}
		return err
	})
	switch {
	case err == nil:
		j.lease.NoteRenewal(asked)
		return nil
	case isGone(err):
		j.lease.Lose(err)
		return ErrLeaseLost
	case lacksRoom(err):
		return context.Cause(j.lease.Context())
	case hasCode(err, codeJobStopped):
		return errJobStopped
	case isInvalidStep(err):
		return invalidStep("step %q cannot be saved: %w", step, err)
	}
	return fmt.Errorf("step %q was not saved: %w", step, err)
}

// saveWhenRoom repeats the save of a step while the disks are full, until the context of the job ends. The job still runs, so
// its lease is renewed. It returns the time of the last request.
func (j *job) saveWhenRoom(step string, renew func(operation) error) (asked time.Time, err error) {
	w := j.worker
	var reported time.Time
	for pause := retry.FirstPause; ; pause = min(2*pause, longestReceivePause) {
		asked = time.Now()
		err = renew(operation{w.queue, renewLease, true})
		if lacksRoom(err) && time.Since(reported) >= waitLogPause {
			reported = time.Now()
			w.o.OnError(fmt.Errorf("job of message %s keeps its lease, and is waiting for room for its step %q: %w", j.MessageID, step, err))
		}
		if !lacksRoom(err) || !retry.Sleep(j.lease.Context(), pause) {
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
