package client

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
)

// Warning is a remark of the node about a request that has succeeded, but may not have the effect
// that its caller expects.
type Warning struct {
	// Code is the kind of warning, such as "failure_stays". Later releases may add codes.
	Code string
	// Detail is the text for people.
	Detail string
	// Names lists the steps, calls or signals that the warning is about, if there are any.
	Names []string `json:",omitempty"`
}

// maxLoggedWarnings limits the pairs of a queue and a code that a client remembers.
const maxLoggedWarnings = 1000

// codeJobStopped is the warning or error with which a worker learns that its job rolls back.
const codeJobStopped = "job_stopped"

var loggedForEachJob = []string{"unread_signals", "sends_dropped", "already_stopped", "stop_ignored", "stop_after_commit"}

type warningHandlerKey struct{}

// WithWarnings returns a context with which Return, Redo, Cancel, Delete, Stop and Signal pass each
// warning of the node to handle, before they return. Otherwise they write it to Config.Logger:
// for each job if work or a stop is lost, and otherwise once for each queue and code.
func WithWarnings(ctx context.Context, handle func(Warning)) context.Context {
	return context.WithValue(ctx, warningHandlerKey{}, handle)
}

// warningLog remembers which warnings a client has logged. It is safe for concurrent use.
type warningLog struct {
	mu     sync.Mutex
	logged map[[2]string]bool // by queue and code

	logger *slog.Logger // nil: the default logger
}

func (l *warningLog) log() *slog.Logger { return cmp.Or(l.logger, slog.Default()) }

// report passes on the warnings in the result of a request for the message m.
func (l *warningLog) report(ctx context.Context, queue string, m Ref, r EntryResult) EntryResult {
	if r.Warnings == nil {
		return r
	}
	handle, _ := ctx.Value(warningHandlerKey{}).(func(Warning))
	for _, w := range *r.Warnings {
		if handle != nil {
			handle(w)
		} else if slices.Contains(loggedForEachJob, w.Code) || w.Code != codeJobStopped && l.isFirst(queue, w.Code) {
			attributes := []any{"code", w.Code, "queue", queue}
			if m.field == idField || m.field == keyField { // a receipt handle does not belong in a log
				attributes = append(attributes, "job", m.value)
			}
			l.log().WarnContext(ctx, "fastqueue: "+w.Detail, attributes...)
		}
	}
	return r
}

func (l *warningLog) isFirst(queue, code string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [2]string{queue, code}
	if l.logged[key] {
		return false
	}
	if l.logged == nil || len(l.logged) == maxLoggedWarnings {
		l.logged = map[[2]string]bool{}
	}
	l.logged[key] = true
	return true
}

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
