package app

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// WorkOptions are the options of Work. client.WorkerOptions explains those without a comment.
type WorkOptions struct {
	Only       []string // the job types to run, by the names given to Define; default: all
	HealthPort int      // serves GET /health and /ready on all interfaces; default: none

	// Concurrency limits the jobs of all types together, in addition to the limit of each type.
	// Batches do not count. By default, there is no common limit.
	Concurrency int

	DrainTime, VisibilityTimeout time.Duration
	Middleware                   client.Middleware
	UntilEmpty                   bool
}

func init() {
	apphook.WorkedQueues = func(a any) (names []string) {
		for _, q := range a.(*App).queues {
			if q.hasWorker() {
				names = append(names, q.name)
			}
		}
		return names
	}
}

// Work creates what is missing, and runs jobs until ctx ends. Then it shuts down gracefully and
// returns nil. It waits for a cluster that it cannot reach, and logs to Defaults.Logger.
func (a *App) Work(ctx context.Context, options ...WorkOptions) error {
	o := optional(options)
	if o.Concurrency < 0 {
		return fmt.Errorf("the Concurrency is %d: use 0 for no common limit", o.Concurrency)
	}
	ctx = context.WithValue(ctx, apphook.SharedSlots{}, o.Concurrency)
	c, err := a.Client()
	err = cmp.Or(checkUnit("DrainTime", o.DrainTime),
		checkUnit("VisibilityTimeout", o.VisibilityTimeout), err)
	worker := client.WorkerOptions{DrainTime: o.DrainTime, VisibilityTimeout: o.VisibilityTimeout,
		Middleware: o.Middleware, UntilEmpty: o.UntilEmpty}
	_, isBound := apphook.Bound.Load(a)
	d := deployment{Mode: "work", SkipSchedules: isBound}
	var names []string
	var handlers []client.Handler
	for _, q := range a.queues {
		if !q.hasWorker() {
			continue
		}
		name := strings.TrimPrefix(q.name, a.name+".")
		names = append(names, name)
		if len(o.Only) == 0 || slices.Contains(o.Only, name) {
			if q.handler.Job == nil {
				return fmt.Errorf("%s has no handler: call Handle, or leave it out with Only", name)
			}
			if q.batch.Size > 0 {
				if o.Middleware != nil && !q.skipsMiddleware {
					return fmt.Errorf("middleware cannot wrap the batches of %s: set Batch.SkipMiddleware", name)
				}
				ctx = context.WithValue(ctx, apphook.BatchOf(q.name), q.batch)
			}
			handler := q.handler
			if o.Concurrency > 0 && q.batch.Size == 0 {
				handler.Concurrency = min(handler.Concurrency, o.Concurrency)
			}
			handlers, d.Needs = append(handlers, handler), append(d.Needs, q.name)
			worker.Concurrency += handler.Concurrency
		}
	}
	if len(union(names, o.Only)) > len(names) {
		return fmt.Errorf("unknown job type in %q: choose from %q", o.Only, names)
	} else if err != nil {
		return err
	}
	if len(o.Only) == 0 {
		a.workers.Add(1)
		defer a.workers.Add(-1)
	}
	var started atomic.Bool
	if o.HealthPort != 0 {
		server := healthServer(func() bool { return started.Load() && ctx.Err() == nil })
		listener, err := net.Listen("tcp", fmt.Sprintf(":%d", o.HealthPort))
		if err != nil {
			return fmt.Errorf("health port: %w", err)
		}
		defer server.Close()
		go server.Serve(listener)
	}
	changes, err := a.deployWhenReachable(ctx, c, d)
	for _, name := range d.Needs {
		if err == nil {
			err = a.find(name).checkBatch(ctx)
		}
	}
	if err != nil || ctx.Err() != nil {
		return err
	}
	a.log().Info("fastqueue: working", "jobs", d.Needs, "changes", changes)
	started.Store(true)
	return c.WorkQueues(context.WithValue(ctx, apphook.Queues{}, d.Needs), worker, handlers...)
}

// deployWhenReachable waits for nodes that are down or not yet upgraded, until ctx ends.
func (a *App) deployWhenReachable(ctx context.Context, c *client.Client, d deployment) (changes []string, err error) {
	slow := time.AfterFunc(time.Second, func() { // the client's own retries are silent
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := admin.New(c).Cluster(brief); isOutage(err) && ctx.Err() == nil {
			a.log().Warn("fastqueue: waiting for the cluster", "error", advise(err))
		}
	})
	defer slow.Stop()
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		result, err := a.deploy(ctx, a.link.Load(), d)
		if ctx.Err() != nil {
			return nil, nil
		}
		if !isOutage(err) && !hasCode(err, client.CodeUpgradeUnfinished) {
			return result.Changes, err
		}
		slow.Stop()
		a.log().Warn("fastqueue: waiting for the cluster", "error", advise(err))
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func healthServer(isReady func() bool) *http.Server {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /health", func(http.ResponseWriter, *http.Request) {})
	routes.HandleFunc("GET /ready", func(w http.ResponseWriter, _ *http.Request) {
		if !isReady() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return &http.Server{Handler: routes, ReadTimeout: 10 * time.Second}
}
