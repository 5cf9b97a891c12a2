package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

func init() {
	dryrun.IsDecision = isDecision
	dryrun.NewAttempt = func(cluster dryrun.Cluster) dryrun.Run {
		attempt := &dryAttempt{cluster: cluster}
		return func(ctx context.Context, delivery, job any) dryrun.Outcome {
			return dryRun(ctx, attempt, delivery.(Delivery), job.(func(context.Context, Delivery) error))
		}
	}
}

// dryRun runs a job without a worker, up to its first new step or wait.
func dryRun(ctx context.Context, attempt *dryAttempt, d Delivery, run func(context.Context, Delivery) error) dryrun.Outcome {
	j, host, progress := &job{}, &dryHost{dryAttempt: attempt, began: time.Now(), ctx: ctx}, new([]string)
	j.Delivery, j.made.history, j.made.host = d, progress, host
	j.output = &j.made
	returned := withoutPanic(run)(j.withLabel(ctx, ""), j.Delivery)
	host.pause(returned)
	wait, err := j.flowIfAny().outcome(returned)
	j.made.live.Load().Close()
	unread := j.unreadSignals()
	followUps, result, unfit := j.final()
	j.made.mu.Lock()
	defer j.made.mu.Unlock()
	o := dryrun.Outcome{Progress: *progress, Saved: host.saved, Sent: host.sent, Pause: string(host.paused)}
	o.Output = j.unconfirmedOutput().Text
	switch {
	case err == errReplay:
		o.Again = true
		return o
	case wait.is(KindStop) && wait.Wait.Name == "":
		err = errJobStopped
	case wait.is(KindStop):
		o.Err, o.Stopped = returned, true
		return o
	case wait.is(KindRestart) && d.DiedIn() != "":
		err = invalidStep("the restart was rejected: a dead letter cannot restart")
	case wait.is(KindRestart):
		if err = checkFollowUps(j.made.followUps); err == nil {
			o.Again, o.Restart, o.Unread, o.FollowUps = true, wait.body, unread, j.made.followUps
			return o
		}
	case wait != nil:
		if err = checkWait(wait.Wait); err == nil && wait.rollback.isSet() {
			err = attempt.cluster.SaveOptions(wait.Wait.Name, true, wait.rollback.onRollback, wait.rollback.commit, wait.replayMs)
		}
		if err == nil {
			o.Again, o.Return, o.Hashes = true, wait.ReturnOptions, hashItems(wait.Wait.Children)
			o.Stoppable, o.ReplayMs, o.Meta = wait.isStoppable, wait.replayMs, wait.Wait.meta
			return o
		}
	case err != nil:
	case unfit != nil:
		err = unfit
	default:
		err = checkFollowUps(followUps)
	}
	if o.Err = err; err != nil {
		o.Return, o.RollsBack = returnAfter(err), isDecision(err)
	} else {
		o.Result, o.FollowUps = result, followUps
	}
	return o
}

// checkFollowUps finds some of the follow-up messages that every cluster rejects.
func checkFollowUps(followUps []FollowUp) error {
	if len(followUps) > MaxFanOut {
		return fatal(fmt.Errorf("too many follow-up messages: the job has %d, and the limit is %d", len(followUps), MaxFanOut))
	}
	if _, err := (entry{}).withFollowUps(followUps); err != nil {
		return fatal(fmt.Errorf("follow-up message to %s rejected: %w", targets(followUps), err))
	}
	return nil
}

// checkSends is checkFollowUps for the messages of a step.
func checkSends(step string, sends []FollowUp) error {
	if len(sends) > MaxFanOut {
		return fatal(fmt.Errorf("step %q sends %d messages, and the limit is %d", step, len(sends), MaxFanOut))
	}
	if _, err := (entry{}).withFollowUps(sends); err != nil {
		return fatal(fmt.Errorf("message of step %q to %s rejected: %w", step, targets(sends), err))
	}
	return nil
}

// checkWait finds some of the children that every cluster rejects.
func checkWait(w *JobWait) error {
	for i, child := range w.Children {
		if child.Key != "" || child.IfExists != "" {
			return invalidStep("call %q was rejected: child %d has a Key or IfExists", w.Name, i)
		}
	}
	if _, err := (entry{}).withWait(w); err != nil {
		return invalidStep("call %q was rejected: %w", w.Name, err)
	}
	return nil
}

// errReplay ends a dry run after a saved step.
var errReplay = RetryAfter(0, nil)

// dryAttempt is what the dry runs of one attempt share.
type dryAttempt struct {
	check *replayCheck // as in runFacts

	warnings warningLog
	cluster  dryrun.Cluster // guarded by mu

	mu     sync.Mutex
	tries  []stepTry
	paused PauseScope // the widest one
}

// dryHost is a stepHost that saves steps in memory.
type dryHost struct {
	*dryAttempt
	began time.Time
	ctx   context.Context
	saved []StepEntry // guarded by mu
	sent  []FollowUp  // the jobs that saved steps have sent; guarded by mu
}

// facts lets the attempt number of the test's delivery count for all steps.
func (h *dryHost) facts() runFacts {
	h.mu.Lock()
	defer h.mu.Unlock()
	return runFacts{
		began: h.began, runCtx: h.ctx, warnings: &h.warnings, tries: h.tries, countsJobAttempts: true, check: h.check,
	}
}

// saveTry keeps last failures, and which steps have begun. It keeps no other counts, because any
// other failure ends the attempt.
func (h *dryHost) saveTry(t stepTry, o rollbackOptions) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if o.isSet() {
		return h.cluster.SaveOptions(t.Name, false, o.onRollback, o.commit, t.replayMs)
	}
	h.forgetTry(t.Name)
	if t.Error != "" {
		h.tries = append(h.tries, t)
	} else if t.Count > 0 {
		h.tries = append(h.tries, stepTry{Name: t.Name})
	}
	return nil
}

// forgetTry copies the tries, because a flow reads them. The caller holds the mutex.
func (h *dryHost) forgetTry(name string) {
	h.tries = slices.DeleteFunc(slices.Clone(h.tries), func(t stepTry) bool { return t.Name == name })
}

func (h *dryHost) pause(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, scope := range []PauseScope{ScopeGroup, ScopeQueue} {
		if h.paused != ScopeQueue && longestPauseIn(err, scope) != nil {
			h.paused = scope
		}
	}
}

func (h *dryHost) mayBeginStep(name string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cluster.BeginStep(name)
}

func (h *dryHost) restarts() (int64, error) { return h.cluster.Restarts(), nil }
func (*dryHost) interruption(error) error   { return nil }

func (*dryHost) traceStep(ctx context.Context, _ string) (context.Context, func(error)) {
	return ctx, func(error) {}
}

func (h *dryHost) saveStep(s stepOutcome, sends []FollowUp) error {
	if err := checkSends(s.Name, sends); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.saved = append(h.saved, StepEntry{
		Kind: KindStep, Name: s.Name, Time: time.Now(), Value: s.Value, Error: s.Error, Sent: len(sends),
		Technical: s.isTechnical, ReplayMs: s.replayMs,
	})
	h.sent = append(h.sent, sends...)
	h.forgetTry(s.Name)
	return errReplay
}
