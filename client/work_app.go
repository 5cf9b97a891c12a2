package client

import (
	"log/slog"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func init() {
	apphook.Fatal = fatal
	apphook.BadCompensation = func(err error) any { return StepOption(func(o *stepOptions) { o.mistake = err }) }
}

// isOfApp reports whether package app has started the worker.
func (w *worker) isOfApp() bool {
	queues, _ := w.values.Value(apphook.Queues{}).([]string)
	return slices.Contains(queues, w.queue)
}

// warnIfLong warns once about a long run in an App. The caller holds the mutex.
func (w *worker) warnIfLong(j *job, now time.Time) {
	if j.isLong || now.Sub(j.began) < 10*time.Minute {
		return
	}
	j.isLong = true
	if w.isOfApp() {
		go slog.Warn("fastqueue: a job has run for ten minutes; see TimeLimit",
			"queue", w.queue, "id", j.MessageID)
	}
}
