package trial

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// round is a running Plan.
type round struct {
	Plan
	result     *Result
	begin      time.Time
	cluster    *nodes.Cluster
	scene      *fault.Scene
	load       *load.Load
	before     []usage                  // of each node before the load
	lastUsage  map[*nodes.Process]usage // latest metrics of each process
	quietSince time.Time                // end of the last fault
	term       float64                  // Raft term at that time
	trimmed    float64                  // finished jobs that the cluster has trimmed
	trimmedAt  time.Time                // when all nodes had last been asked for that number
}

func (r *round) run(ctx context.Context) (err error) {
	r.begin = time.Now()
	// Debug logs show what the nodes did, and secrets must not appear at any level.
	flags := append([]string{"--log-store", r.LogStore, "--log-level", "debug"}, r.Flags...)
	if r.cluster, err = nodes.New(r.Binary, r.Dir, r.Nodes, flags...); err != nil {
		return err
	}
	// After two replicas have diverged, the rest of the round cannot succeed.
	whole, giveUp := context.WithCancel(ctx)
	defer giveUp()
	r.cluster.OnExit = func(p *nodes.Process) {
		if code, _ := p.ExitCode(); code == exitDiverged {
			giveUp()
		}
	}
	// A separate random source keeps the schedule independent of the load.
	r.scene = &fault.Scene{Cluster: r.cluster, Random: rand.New(rand.NewPCG(r.Seed, 1<<63)), Short: r.Short, NextBinary: r.Next, LogStore: r.LogStore, Logf: r.logf}
	r.scene.RoundTrip = r.RoundTrip
	order := r.schedule(r.scene.Random)
	release, err := r.prepare(ctx, order)
	defer func() {
		if err := errors.Join(r.cluster.Close(), release()); err != nil {
			r.result.Cleanup = err.Error()
			r.logf("cleanup failed: %v", err)
		}
	}()
	if err != nil {
		return err
	}
	if err := r.cluster.Open(ctx); err != nil {
		return fmt.Errorf("start cluster: %w", err)
	}
	if r.before, err = measure(r.cluster); err != nil {
		return err
	}
	options := r.Load
	options.Seed = r.Seed
	if r.load, err = load.Start(ctx, r.cluster, options); err != nil {
		return err
	}
	defer r.load.Abort()
	r.scene.Load = r.load
	r.startQuiet()
	if r.injectAll(whole, order) {
		r.finish(whole)
	}
	r.summarize()
	return ctx.Err()
}

// prepare sets up what the faults need before the nodes start.
func (r *round) prepare(ctx context.Context, faults []fault.Fault) (release func() error, err error) {
	var releases []func() error
	release = func() error {
		var errs []error
		for _, f := range slices.Backward(releases) {
			errs = append(errs, f())
		}
		return errors.Join(errs...)
	}
	prepared := map[string]bool{}
	for _, f := range faults {
		p, ok := f.(fault.Preparer)
		if !ok || prepared[f.Name()] {
			continue
		}
		prepared[f.Name()] = true
		done, err := p.Prepare(ctx, r.scene)
		if done != nil {
			releases = append(releases, done)
		}
		if err != nil {
			return release, fmt.Errorf("prepare %s: %w", f.Name(), err)
		}
	}
	if r.RoundTrip > 0 && !r.scene.IsDelayed {
		return release, errors.New("--round-trip needs a fault between the nodes, such as isolate-leader")
	}
	return release, nil
}

// maxAttempts is how often a fault without effect is repeated. A busy machine can miss the right
// moment.
const maxAttempts = 3

// NoEffect marks faults in Result.Inconclusive that had no effect in any attempt.
const NoEffect = "had no effect"

// injectAll injects all faults and reports whether the cluster is healthy afterwards.
func (r *round) injectAll(ctx context.Context, order []fault.Fault) bool {
	for i, f := range order {
		if err := r.load.WaitAcknowledged(ctx, r.Sends/(len(order)+1), r.Deletes/(len(order)+1)); err != nil {
			r.result.violation("I9 liveness: before fault %d: %v", i+1, err)
			return false
		}
		if !r.inject(ctx, f) {
			return false
		}
	}
	if r.Load.Streams && r.load.Traffic().Repeats == 0 { // some faults break no stream
		cut, _ := fault.Named([]string{fault.CutStreams})
		return r.inject(ctx, cut[0])
	}
	return true
}

// inject injects a fault until it has an effect, and reports whether the cluster is healthy afterwards.
func (r *round) inject(ctx context.Context, f fault.Fault) bool {
	effective := false
	for attempt := 0; attempt < maxAttempts && !effective; attempt++ {
		r.endQuiet()
		e, err := f.Inject(ctx, r.scene)
		r.startQuiet()
		if !e.At.IsZero() { // the fault was injected
			r.load.History().AddFault(history.Span{Start: e.At, End: time.Now()})
		}
		r.result.Injections = append(r.result.Injections, Injection{f.Name(), e.Effective, e.Details, e.InFlight, e.Outage.Seconds()})
		if err != nil {
			r.result.violation("I9 liveness: %s (%s): %v", f.Name(), e.Details, err)
			return false
		}
		r.logf("%s: %s; writes succeeded again after %s", f.Name(), e.Details, e.Outage.Round(time.Millisecond))
		effective = e.Effective
	}
	if !effective {
		r.result.inconclusive("%s %s in %d attempts", f.Name(), NoEffect, maxAttempts)
	}
	return true
}

// finish waits until the round is conclusive, drains the queues and runs the checks.
func (r *round) finish(ctx context.Context) {
	sends, deletes := r.load.History().Acknowledged()
	if err := r.load.WaitAcknowledged(ctx, max(0, r.Sends-sends), max(0, r.Deletes-deletes)); err != nil {
		r.result.inconclusive("%v", err)
	}
	sends, deletes = r.load.History().Acknowledged()
	r.logf("%d sends and %d deletes acknowledged; emptying the queues", sends, deletes)
	if err := r.load.Finish(ctx); err != nil {
		r.result.violation("I9 liveness: %v", err)
		return
	}
	r.endQuiet()
	r.logf("queues are empty; checking %s", r.load.History().Summary())
	findings, undecided := r.load.History().Findings()
	for _, f := range findings {
		r.result.violation("%s", f)
	}
	for _, name := range undecided {
		r.result.inconclusive("I7: the search for a valid order of the operations on %s took too long", name)
	}
	r.checkCases()
	r.checkHashes(ctx)
	r.checkLeaks(ctx)
}

// summarize collects what is known even if the round stopped early.
func (r *round) summarize() {
	h := r.load.History()
	r.result.Sends, r.result.Deletes = h.Acknowledged()
	r.result.Unknown = h.UnknownSends()
	if r.result.Sends < r.Sends || r.result.Deletes < r.Deletes {
		r.result.inconclusive("%d sends and %d deletes acknowledged, want %d and %d", r.result.Sends, r.result.Deletes, r.Sends, r.Deletes)
	}
	r.result.Streams = r.load.Traffic()
	if missing := unused(r.result.Streams, r.Load); len(missing) > 0 {
		r.result.inconclusive("the streams carried no %s", strings.Join(missing, ", no "))
	}
	if r.Load.Streams && r.Load.Handlers > 0 && h.Begins() == 0 {
		r.result.inconclusive("no handler of client.Work began a job")
	}
	r.result.Retries, r.result.StoredResults = r.countRetries()
	r.checkExitCodes()
	r.checkLogs()
}

func (r *round) logf(format string, args ...any) {
	if r.Log != nil {
		fmt.Fprintf(r.Log, "%8.3f %s\n", time.Since(r.begin).Seconds(), fmt.Sprintf(format, args...))
	}
}
