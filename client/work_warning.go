package client

import "context"

// noteForeign logs once that the job takes an entry that the handler of another queue has saved.
func (f *flow) noteForeign(e *StepEntry) {
	if e.SavedIn != "" && f.queue != "" && e.SavedIn != f.queue && f.warnings.isFirst(f.queue+"/"+e.Name, "foreign") {
		f.warnings.log().Info("fastqueue: a job takes a record that it has saved in another queue",
			"queue", f.queue, "job", f.jobID, "step", e.Name, "saved_in", e.SavedIn)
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
