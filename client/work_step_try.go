package client

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// featuresHeader tells a node that the worker counts the tries of steps, wants the level of the
// cluster in its deliveries, and knows OnRollback and Commit.
const (
	featuresHeader           = "FastQueue-Features"
	featuresWithoutRollbacks = "tries, level"
	allFeatures              = featuresWithoutRollbacks + ", rollbacks"
)

// stepTry is the counter that the cluster keeps for a step until the step is saved.
type stepTry struct {
	Name  string `json:"Name"`
	Count int    `json:"Count"`
	Error string `json:"Error"` // the step's last failure, which could not be saved yet

	Cancelled bool `json:"Cancelled"` // the handler has cancelled the step, so a replay may skip it

	limit    int   // the step's attempts, so that a node can isolate its last try; 0: none
	replayMs int64 // the replay time that the entries of OnRollback and Commit store
}

// stepRun is a step without an entry, in one run of its job.
type stepRun struct {
	stepTry
	stepOptions
	isCounted    bool // this run has raised Count in the cluster
	isNewFailure bool // the function has used its last try in this run, without GiveUp
	hasGivenUp   bool // its last failure is a decision
}

// earlierFailure returns the last failure of a step that must not run again, or "".
func (f *flow) earlierFailure(s *stepRun) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.Error != "" || s.attempts <= 0 {
		return s.Error
	}
	isUsedUp := s.Count >= s.attempts
	if n := len(f.failures); n > 0 && isCutOff(f.failures[n-1].Error) {
		// Another cut-off in the job's last attempt would leave no run for a compensation.
		isLastChance := s.Count > 0 && f.isLastAttempt()
		if isUsedUp || (f.countsJobAttempts || isLastChance) && f.attempt > s.attempts {
			return f.failures[n-1].Error
		}
	}
	if isUsedUp {
		return fmt.Sprintf("attempts_used: the step has used %d of %d attempts, "+
			"and the last one has left no outcome", s.Count, s.attempts)
	}
	return ""
}

// isCutOff reports whether an attempt has failed in a way that leaves no time to save a step.
func isCutOff(failure string) bool {
	return failure == "lease_expired" || strings.Contains(failure, "time limit") ||
		strings.HasPrefix(failure, "time_limit") || strings.HasPrefix(failure, "process_died")
}

// isLastFailure reports whether a step that has failed has no attempt left.
func (f *flow) isLastFailure(s *stepRun) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	used := s.Count
	if f.countsJobAttempts {
		used = max(used, f.attempt)
	}
	return s.attempts > 0 && used >= s.attempts || f.isLastAttempt()
}

// countTry stores the try of a step with Attempts before its function runs, so that a crash
// counts, too, and likewise OnRollback and Commit.
// It returns the end of the run if the function must not run after all.
func (f *flow) countTry(ctx context.Context, s *stepRun) error {
	try := stepTry{Name: s.Name, replayMs: s.replayMs}
	if s.attempts > 0 {
		s.Count++
		try = s.stepTry
		try.limit = s.attempts
	} else if !s.isSet() && !f.isDeadLetter { // a try keeps the retry of a dead letter in its queue
		return nil
	}
	if err := f.host.saveTry(try, s.rollbackOptions); err != nil {
		return f.endLocking(err)
	}
	s.isCounted = try.Count > 0
	ended := cmp.Or(f.noteTry(s), f.endThatCaused(ctx.Err()))
	if err := f.host.mayBeginStep(s.Name); err != nil {
		ended = f.endLocking(err)
	}
	if ended != nil {
		f.takeBackTry(s)
	}
	return ended
}

// takeBackTry undoes countTry in a run that has ended.
func (f *flow) takeBackTry(s *stepRun) {
	if s.isCounted {
		s.Count--
		// OnError has the error, and a snooze must not fail by it.
		_ = f.host.saveTry(s.stepTry, rollbackOptions{})
	}
}

// recordCancelled stores that a step has begun, unless its try or its options say so. The handler may
// have gone on without the step, and a replay must not take the step for changed code.
func (f *flow) recordCancelled(s *stepRun) {
	if s.Cancelled = true; s.attempts <= 0 && !s.isSet() && s.Count == 0 {
		s.Count = 1 // the cluster drops a counter of 0
		// OnError has the error. Without the record, a replay holds the step until it is cancelled again.
		_ = f.host.saveTry(s.stepTry, rollbackOptions{})
	}
}

// endTry ends the run with the error of a step. A snooze or a stop does not use the try.
func (f *flow) endTry(s *stepRun, err error) error {
	ended := f.endLocking(err)
	if severity(err) == 0 {
		f.takeBackTry(s)
	}
	return ended
}

// ErrStepTimeout is the cause with which the context of a step ends after its Timeout.
var ErrStepTimeout = fmt.Errorf("the timeout of the step is over: %w", context.DeadlineExceeded)

// Timeout limits each try of a step, and 0 means no limit. At the timeout, the context of the
// step's function ends. If the function then returns an error, the try has failed with a reason
// that begins with "timeout:". If it returns a value, that is saved.
//
// The step always waits for its function, so that a compensation cannot overtake it. The TimeLimit
// of the worker does not count while a step is within its timeout.
func Timeout(limit time.Duration) StepOption { return func(o *stepOptions) { o.timeout = limit } }

// timedOut is the failure of a try after its timeout. Its text names the step.
type timedOut struct{ error }

// Unwrap leads to the error of the step's function.
func (e timedOut) Unwrap() error { return e.error }

// callWithTimeout calls the function of a step, which may have a Timeout.
func (f *flow) callWithTimeout(ctx context.Context, s *stepRun, run func(context.Context) (string, error)) (string, error) {
	if s.timeout == 0 {
		value, err := callStep(ctx, run)
		f.host.pause(err)
		return value, err
	}
	deadline := time.Now().Add(s.timeout)
	ctx, cancel := context.WithDeadlineCause(ctx, deadline, ErrStepTimeout)
	defer cancel()
	context.AfterFunc(ctx, f.pauses.begin())
	hang := time.AfterFunc(time.Until(deadline.Add(worker.LimitHangTime)), func() {
		f.warnings.log().Warn("fastqueue: a step has not ended after its timeout, and the worker waits for it. "+
			"Let its function return when its context ends", "queue", f.queue, "job", f.jobID, "step", s.Name)
	})
	defer hang.Stop()

	value, err := callStep(ctx, run)
	// A connection with the same deadline can fail just before the context ends.
	isLate := context.Cause(ctx) == ErrStepTimeout || ctx.Err() == nil && time.Now().After(deadline)
	f.host.pause(err)
	if err == nil || !isLate {
		return value, err
	}
	if severity(err) == 0 { // a snooze would not use the try
		err = ErrStepTimeout
	}
	return "", timedOut{fmt.Errorf("timeout: step %q has taken more than %s: %w", s.Name, s.timeout, err)}
}

// limitPauses measures the time that does not count for the time limit of a run. Pauses that
// overlap count once. It is safe for concurrent use.
type limitPauses struct {
	mu    sync.Mutex
	open  int
	since time.Time // when open rose above 0
	past  time.Duration
}

// begin starts a pause. Call end once.
func (p *limitPauses) begin() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == 0 {
		p.since = time.Now()
	}
	p.open++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.open--
		if p.open == 0 {
			p.past += time.Since(p.since)
		}
	}
}

func (p *limitPauses) total(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == 0 {
		return p.past
	}
	return p.past + now.Sub(p.since)
}
