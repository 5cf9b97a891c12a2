package clienttest

import (
	"context"
	"encoding/json" // v1, as package client uses for users' values
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/batchcall"
)

// RunJob is Run for a job type of an App, and also returns its result. To set LastAttempt or Steps,
// give job.Run to Run instead.
func RunJob[In, Out any](
	ctx context.Context, job *app.Job[In, Out], in In, options ...RunOption,
) (out Out, attempt Attempt) {
	return runJob(ctx, job, messageID(1), in, options...)
}

// WithPlanned sets Delivery.Planned, as if a schedule had sent the job.
func WithPlanned(t time.Time) RunOption { return func(w *world) { w.job.Planned = t } }

// RunBatch calls the function of HandleBatch once, and returns the result and attempt of each job.
func RunBatch[In, Out any](ctx context.Context, job *app.Job[In, Out], items []In) ([]Out, []Attempt) {
	results, attempts := make([]Out, len(items)), make([]Attempt, len(items))
	call := &batchcall.Call{Context: ctx}
	var jobs sync.WaitGroup
	_, allAdded := call.Add(ctx)
	for i, in := range items {
		ctx, leave := call.Add(ctx)
		jobs.Go(func() {
			defer leave()
			results[i], attempts[i] = runJob(ctx, job, messageID(i+1), in)
		})
	}
	allAdded()
	jobs.Wait()
	return results, attempts
}

func runJob[In, Out any](
	ctx context.Context, job *app.Job[In, Out], id string, in In, options ...RunOption,
) (out Out, attempt Attempt) {
	m, err := job.Message(in)
	if err != nil {
		return out, Attempt{Err: err}
	}
	system := map[string]string{"MessageGroupId": m.Group, "MessageDeduplicationId": m.Key}
	d := client.Delivery{MessageID: id, Body: m.Body, Attributes: m.Attributes, SystemAttributes: system}
	attempt = Run(ctx, d, job.Run, options...)
	if attempt.Result != "" {
		attempt.Err = json.Unmarshal([]byte(attempt.Result), &out)
	}
	return out, attempt
}

// Bind lets an App use this node until the test ends. Tests that share an App cannot be parallel.
// Its workers then create no schedules, so a cron job runs only when the test sends it or
// calls App.Sync.
func (n *Node) Bind(t testing.TB, a *app.App) {
	t.Cleanup(a.Use(n.Client))
	if _, wasBound := apphook.Bound.LoadOrStore(a, nil); !wasBound {
		t.Cleanup(func() { apphook.Bound.Delete(a) })
	}
}

// WorkApp is Bind, and also syncs the App and runs its worker until the test ends.
func (n *Node) WorkApp(t testing.TB, a *app.App) {
	t.Helper()
	n.Bind(t, a)
	if _, err := a.Sync(context.WithValue(t.Context(), apphook.NoSchedules{}, true)); err != nil {
		t.Fatalf("clienttest: sync: %v", err)
	}
	ended, forget := make(chan struct{}), n.expectWorker(apphook.WorkedQueues(a)...)
	go func() {
		defer close(ended)
		defer forget()
		if err := a.Work(t.Context(), app.WorkOptions{DrainTime: time.Second}); err != nil {
			t.Errorf("clienttest: worker: %v", err)
		}
	}()
	t.Cleanup(func() { <-ended })
}
