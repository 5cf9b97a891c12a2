package client

import (
	"context"
	"log/slog"
	"strconv"
)

// jobLabel is in the context of a handler. A context can outlive its job, so it lacks the body.
type jobLabel struct {
	id, queue string
	system    map[string]string
}

type jobLabelKey struct{}

func (d *Delivery) withLabel(ctx context.Context, queue string) context.Context {
	return context.WithValue(ctx, jobLabelKey{}, &jobLabel{d.MessageID, queue, d.SystemAttributes})
}

// LogHandler adds job_id, job_queue, job_attempt and job_group to the records that are logged with
// the context of a job or step, as by slog.InfoContext. Create next yourself, because slog.SetDefault
// deadlocks with any wrapper around the built-in handler of slog.
func LogHandler(next slog.Handler) slog.Handler { return logHandler{next} }

type logHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h logHandler) Handle(ctx context.Context, r slog.Record) error {
	if j, ok := ctx.Value(jobLabelKey{}).(*jobLabel); ok {
		attempt, _ := strconv.Atoi(j.system["ApproximateReceiveCount"])
		r = r.Clone()
		r.Add("job_id", j.id, "job_queue", j.queue, "job_attempt", attempt, "job_group", j.system["MessageGroupId"])
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h logHandler) WithAttrs(a []slog.Attr) slog.Handler { return logHandler{h.Handler.WithAttrs(a)} }

// WithGroup implements slog.Handler.
func (h logHandler) WithGroup(name string) slog.Handler { return logHandler{h.Handler.WithGroup(name)} }
