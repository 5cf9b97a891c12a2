package client

import (
	"context"
	"fmt"
)

// warn logs a likely mistake of a job, once for each queue, kind of mistake and step. It does not
// use OnError, which programs take for a failure. In strict mode, it ends the run with a failed
// attempt, which a caller may ignore. The caller holds the mutex.
func (f *flow) warn(code, step, format string, values ...any) error {
	err := f.warnings.mistake(code, f.queue+"/"+step, f.startedAt, fmt.Sprintf(format, values...),
		"queue", f.queue, "job", f.jobID, "step", step)
	if err != nil {
		return f.end(err)
	}
	return nil
}

func (f *flow) warnLocking(code, step, format string, values ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.warn(code, step, format, values...)
}

// warnIfForeign warns if the job takes an entry that the handler of another queue has saved.
func (f *flow) warnIfForeign(e *StepEntry) error {
	if e.SavedIn != "" && f.queue != "" && e.SavedIn != f.queue {
		return f.warn("foreign_step", e.Name, "%s %q is skipped, because it takes a record that was saved in "+
			"queue %s. If that is not intended, give it another name", nounOf(e.Kind), e.Name, e.SavedIn)
	}
	return nil
}

// warnOfDroppedSends is for a job that ends with a stop or a failure.
func (f *flow) warnOfDroppedSends() {
	if n := len(f.output.unsentFollowUps()); n > 0 {
		f.warn("dropped_follow_ups", "", "the job ends with a stop or a failure, which drops its %d follow-up jobs. "+
			"To undo a step, use OnRollback (on_rollback), or call d.Send inside a step", n)
	}
}

const adviceForUnreadEnd = "Keep a wait in the code while jobs can be in it, and check each deploy " +
	"with App.Check. With OnRollback (on_rollback), a stop does not depend on the code"

// warnOfUnreadEnds is for a job that is done. The caller holds the mutex.
func (f *flow) warnOfUnreadEnds() {
	for i := range f.delivered {
		e := &f.delivered[i]
		if (e.Kind == KindTimeout || e.Kind == KindStop) && !f.isDeadLetter && f.isUnread(i) {
			f.warn("unread_outcome", e.Name, "the job is done, but has not read its %s at %q. "+
				adviceForUnreadEnd, e.Kind, e.Name)
		}
	}
}

// reportWarnings logs the node's warnings about the delete or return of a job.
func (w *consumer) reportWarnings(jobID string, warnings ...Warning) {
	w.c.warnings.report(w.Values, w.queue, ByID(jobID), EntryResult{Warnings: &warnings})
}

// endContext returns the context for the delete or return of a job. Its warnings name the job.
func (j *job) endContext() context.Context {
	w, id := j.worker, j.MessageID // a context can outlive its request, and must not keep the body
	return WithWarnings(w.Requests, func(warning Warning) { w.reportWarnings(id, warning) })
}

// saveContext is endContext for the save of a step or try, whose warning of a stop ends the run.
func (j *job) saveContext() context.Context {
	return WithWarnings(j.worker.Requests, func(warning Warning) {
		if warning.Code == codeJobStopped {
			_ = j.flow().endLocking(errJobStopped)
		}
		j.worker.reportWarnings(j.MessageID, warning)
	})
}
