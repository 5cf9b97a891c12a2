package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// stepsLevel is the level that a cluster needs for the steps, waits and calls of this library.
const stepsLevel = 7

// errAwaitUpgrade is no failure, because failures would use up the attempts before the level rises.
var errAwaitUpgrade = fmt.Errorf("the cluster is too old for steps, waits and calls. "+
	"Finish its upgrade, and wait until it has level %d: %w", stepsLevel, RetryAfter(time.Minute, nil))

// stepHost is the worker or the dry run in which the steps of a job run. Its errors end the run.
type stepHost interface {
	facts() runFacts
	// mayBeginStep returns why no new step may run, or nil.
	mayBeginStep(name string) error
	// interruption returns nil if a step has caused its error itself, so that it can be saved.
	interruption(err error) error
	// pause carries out the pauses in the error of a step or handler, which can be nil.
	pause(err error)
	saveStep(s stepOutcome, sends []FollowUp) error
	saveTry(stepTry, rollbackOptions) error
	restarts() (int64, error)
	traceStep(ctx context.Context, name string) (stepCtx context.Context, end func(error))
}

// runFacts is what the host knows about a run, beyond its Delivery.
type runFacts struct {
	began     time.Time       // when this run began
	runCtx    context.Context // ends with this run, whichever context the handler gives to a step
	skippedMs int64           // how far the clock of a test node is ahead
	queue     string          // empty in a dry run
	warnings  *warningLog
	isTooOld  bool // the cluster lacks stepsLevel
	tries     []stepTry
	// countsJobAttempts says that tries may be missing, so the job's attempts count for its steps.
	countsJobAttempts bool
	check             *replayCheck // nil outside App.Check
}

// insideStep is the key under which the context of a step has its flow.
type insideStep struct{}

// flow has the steps, waits and calls of one run of a job. The first of them creates it. mu guards the fields after it.
type flow struct {
	runFacts
	host        stepHost
	jobID       string
	output      *jobOutput
	maxEntries  int
	maxBytes    int
	maxAttempts int // 0: no limit
	delivered   []StepEntry
	failures    []Failure
	pauses      limitPauses

	stopIndex    int // in delivered; -1: the job has no stop
	isDeadLetter bool

	// isParallel says that the latest step, wait or call has met another one. So it is also true at
	// the end of each step during which the handler has asked for something else.
	isParallel atomic.Bool

	mu         sync.Mutex
	named      map[string]*StepEntry // the newest step or call of the delivery, which can be void
	waits      map[waitKey][]int     // the indexes in delivered that no wait of this run has taken
	children   map[string][]*StepEntry
	names      map[string]bool // of all entries that are not void
	used       map[string]bool // by the steps and calls of this run
	entries    int             // towards maxEntries, with the running steps
	bytes      int             // towards maxBytes
	attempt    int
	running    int // steps. Those that wait to save their last failures count as one
	unfinished []unfinishedStep
	newest     *StepEntry        // until the run has reached it; then nil
	parallel   []int             // the indexes in delivered of the parallel entries that the run has not reached
	tried      []StepEntry       // the steps that have used a try, have no entry, and that the run has not reached
	awaited    *StepEntry        // see StepEntry.Awaited; nil once the run has got it
	lastRead   int               // the position, from 1, of the signal that the handler has got last; 0: it has got a step since
	passed     int               // the number of delivered entries up to the newest one that the handler has got
	paused     time.Duration     // towards siblingTime
	holds      []*hold           // also those that are over
	unreached  *StepEntry        // one of newest, parallel and tried, while nothing new may begin; otherwise nil
	lastPassed time.Time         // when the run last asked for an entry
	firstHeld  string            // describes the first new step, wait or call that came too early
	early      int               // goroutines in awaitCatchUp
	left       sync.Cond         // running or early has fallen, or unreached has changed
	failing    *lastFailures     // nil: no step waits to save its last failure
	failedWith map[string]string // for each failure that this run has saved, the first one of its lastFailures
	technical  map[string]bool   // the failed steps that have not decided to give up
	ended      *runEnded         // nil: the run goes on
	spoiled    bool              // a running step has done what a replay would skip, so it must not be saved

	mutedUntil int // the index in delivered of the entry before which output is dropped; -1: none

	outboxes  map[string]*outbox // of the running steps, by goroutineID
	raised    map[string]int     // the number of follow-up messages when the handler got each failure or stop
	isStopped bool               // the handler has got a *StoppedError

	stoppedChildren []*StepEntry // of the call that the stop has ended, in the order of its items

	compensated   []string // the steps and calls whose compensations the cluster has saved
	committing    string   // the step or call whose commit has begun
	isRollbackDue bool     // the run has got errJobStopped

	undoable       []string // the new steps with a compensation that have not returned
	undoableErrors []error  // the failures that such steps have returned
}

// unfinishedStep is a step that has no outcome yet.
type unfinishedStep struct {
	name string
	ctx  context.Context // It comes from the handler, and ends if the handler goes on without the step.
}

func (s unfinishedStep) isWanted() bool { return s.ctx.Err() == nil }

// flow returns the flow of a job, and creates it if necessary.
func (d *Delivery) flow() *flow {
	if d.output == nil || d.output.host == nil {
		panic("client: steps, waits and calls work only in a job of Work or clienttest.Run. After Receive, use SaveStep and Return")
	}
	if f := d.output.flow.Load(); f != nil {
		return f
	}
	d.output.flow.CompareAndSwap(nil, newFlow(d))
	return d.output.flow.Load()
}

// begunFlow returns nil if the job has not used steps.
func (d *Delivery) begunFlow() *flow {
	if d.output == nil {
		return nil
	}
	return d.output.flow.Load()
}

// flowIfAny is begunFlow, but also has the flow of a job whose handler has ignored its entries.
func (d *Delivery) flowIfAny() *flow {
	if len(d.Steps) > 0 {
		return d.flow()
	}
	return d.begunFlow()
}

func newFlow(d *Delivery) *flow {
	f := &flow{
		host: d.output.host, delivered: d.Steps, failures: d.Failures, attempt: d.ReceiveCount(),
		named: map[string]*StepEntry{}, waits: map[waitKey][]int{}, children: map[string][]*StepEntry{},
		names: map[string]bool{}, used: map[string]bool{}, failedWith: map[string]string{},
		technical: map[string]bool{}, raised: map[string]int{},
		runFacts: d.output.host.facts(), jobID: d.MessageID, output: d.output, outboxes: map[string]*outbox{},
		maxEntries: MaxSteps, maxBytes: maxStepsBytes, stopIndex: -1, isDeadLetter: d.DiedIn() != "",
	}
	if d.MaxAttempts != nil {
		f.maxAttempts = *d.MaxAttempts
	}
	if f.isDeadLetter {
		f.maxEntries, f.maxBytes = maxDeadLetterSteps, maxDeadLetterStepsBytes
	}
	f.left.L, f.mutedUntil = &f.mu, f.lastPassedBefore()
	for i := range d.Steps {
		e := &d.Steps[i]
		if e.Kind != KindSignal && e.Kind != KindStop {
			f.entries, f.bytes = f.entries+1, f.bytes+len(e.Name)+len(e.Value)+len(e.Error)
		}
		if isOption(*e) && e.Voided == nil {
			f.names[e.Name] = true // a guard must see each entry that can hold the job
		}
		switch {
		case e.Kind == KindStep, e.Kind == KindCall:
			f.named[e.Name], f.technical[e.Name] = e, e.Technical
		case e.Voided != nil:
		case e.Kind == KindCompensation:
			f.compensated = append(f.compensated, e.Name)
			continue
		case e.Kind == KindCommit:
			f.committing = e.Name
			continue
		case e.Kind == KindChild && e.Index != nil:
			f.children[e.Name] = append(f.children[e.Name], e)
		case e.Kind == KindSleep, e.Kind == KindSignal, e.Kind == KindTimeout, e.Kind == KindStop:
			f.waits[waitKeyOf(e)] = append(f.waits[waitKeyOf(e)], i)
			if e.Kind == KindStop {
				f.stopIndex = i
			}
		}
		if e.Voided == nil && e.Kind != KindChild && e.Ends != KindRestart {
			f.names[e.Name] = true
		}
	}
	switch {
	case f.isDeadLetter:
	case f.check != nil:
		f.expectEntries(f.check.queue)
	default:
		f.expectEntries(f.queue)
	}
	return f
}

// nounOf returns what the code of a job calls the cause of an entry.
func nounOf(kind StepKind) string {
	if kind == KindStep || kind == KindCall {
		return string(kind)
	}
	return "wait"
}

// describe names a step, wait, call, restart or stop in a text.
func describe(kind StepKind, name string) string {
	if kind == KindRestart || kind == KindStop {
		return "the " + string(kind)
	}
	return fmt.Sprintf("%s %q", nounOf(kind), name)
}

// enter checks the rules that hold whether or not a step, wait or call has its entry. The caller holds the mutex.
func (f *flow) enter(ctx context.Context, kind StepKind, name string) error {
	noun, isUnique := nounOf(kind), kind == KindStep || kind == KindCall
	f.isParallel.Store(f.early > 0 || f.ended != nil || slices.ContainsFunc(f.unfinished, unfinishedStep.isWanted))
	switch known := f.named[name]; {
	case f.output.isInBatch:
		return f.end(invalidStep("%s is in a batch handler. Move it to a job type with Handle", describe(kind, name)))
	case f.isTooOld:
		return f.end(errAwaitUpgrade)
	case f.running > 0 && (ctx.Value(insideStep{}) == f || isCalledByStep()):
		return f.rejectNested(kind, name)
	case f.ended != nil:
		return f.ended
	case name == "" || len(name) > MaxStepNameBytes || !utf8.ValidString(name):
		return f.end(invalidStep("the name of a %s must be 1 to %d bytes of UTF-8, and %.200q has %d", noun, MaxStepNameBytes, name, len(name)))
	case !isUnique:
		return f.reachName(kind, name)
	case f.used[name], known != nil && known.Kind != kind && (known.Voided == nil || kind == KindStep):
		return f.end(invalidStep("the job already has a step or a call with the name %q. Give each one its own name", name))
	}
	f.used[name] = true
	return f.reachName(kind, name)
}

// rejectNested ends the run because of a step, wait or call inside a step. The caller holds the mutex.
func (f *flow) rejectNested(kind StepKind, name string) error {
	f.spoiled = true
	return f.end(invalidStep("%s is inside a step, where a replay would skip it. Move it out of the step", describe(kind, name)))
}

// end ends the run with an error. The first one holds, unless a later one makes the job dead or uses the attempt that
// the first one does not. A wait gives way to any error, because a step beside it is not done. The caller holds the mutex.
func (f *flow) end(err error) error {
	defer f.left.Broadcast() // a hold ends with the run
	switch {
	case err == errJobStopped || f.isRollbackDue: // the job is cancelled, whatever else happens
		f.isRollbackDue = true
		f.ended = &runEnded{wait: newSuspension(KindStop, "")}
	case f.ended == nil || f.ended.wait != nil || severity(err) > severity(f.ended.err):
		f.ended = &runEnded{err: err}
	}
	return f.ended
}

func severity(err error) int {
	if err == nil {
		return 0
	}
	switch o := returnAfter(err); {
	case o.Dead:
		return 2
	case o.Error != "":
		return 1
	}
	return 0
}

func (f *flow) endLocking(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.end(err)
}

// isLastAttempt reports whether the queue gives the job no other attempt. The caller holds the mutex.
func (f *flow) isLastAttempt() bool {
	return f.maxAttempts > 0 && f.attempt >= f.maxAttempts
}

// earlyEnd returns how the run of a job that hangs has ended before, or nil. A step that hangs ends it with the error
// hang. f can be nil.
func (f *flow) earlyEnd(hang error) *runEnded {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running > 0 && f.ended != nil {
		_ = f.end(hang)
	}
	if f.ended == nil || f.ended.err == hang {
		return nil
	}
	return f.ended
}

// outcome waits for the running steps of a job that has returned err. It returns the wait with which the run ends,
// or else the error that decides the attempt. f can be nil.
func (f *flow) outcome(err error) (*suspension, error) {
	if f == nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.awaitSteps(err == nil)
	if f.check != nil {
		f.ended = cmp.Or(f.check.ended, f.ended)
	}
	if f.ended == nil {
		f.checkReturn(err)
	}
	if f.ended != nil {
		if f.ended.wait.is(KindCall) {
			f.ended.wait.isParallel = f.isParallel.Load()
		}
		if f.ended.wait != nil {
			f.ended.wait.read = f.lastRead
		}
		return f.ended.wait, f.ended.err
	}
	var stopped *suspension
	name, ok := failedEntry(err)
	// A failure that is joined to the stop wins, so that a failed clean-up does not go unnoticed.
	if stop, isStop := errors.AsType[*StoppedError](err); isStop && f.isStopped && !ok {
		stopped, name, err = newSuspension(KindStop, stop.Name), stop.Name, nil
	}
	if decided, isDecided := errors.AsType[*jobError](err); ok && f.names[name] && !(isDecided && decided.step != "") {
		isTechnical := !isDecision(err) && !slices.ContainsFunc(joined(err), f.isDecidedFailure)
		err = &jobError{err: err, dead: true, rollsBack: true, isTechnical: isTechnical,
			step: cmp.Or(f.failedWith[name], name)}
	}
	if (stopped != nil || ok) && f.sendAfterFailure(name) != nil {
		return f.ended.wait, f.ended.err
	}
	return stopped, err
}

// awaitSteps returns when no step runs. If the handler has succeeded without waiting for a goroutine,
// that goroutine also gets a moment to begin its next step. The caller holds the mutex.
func (f *flow) awaitSteps(hasSucceeded bool) {
	for f.running > 0 {
		mayGoOn := hasSucceeded && slices.ContainsFunc(f.unfinished, unfinishedStep.isWanted)
		f.left.Wait()
		if mayGoOn && f.running == 0 && f.ended == nil {
			f.mu.Unlock()
			time.Sleep(siblingTime)
			f.mu.Lock()
		}
	}
}

const (
	// maxStepsBytes limits the names, values and errors of the entries of a job, without its signals.
	maxStepsBytes = 1 << 20

	// A dead letter has more room, so that its handler can clean up after a job that had none left.
	maxDeadLetterSteps      = MaxSteps + 100
	maxDeadLetterStepsBytes = maxStepsBytes + 256<<10
)

// The remedies that errors about the limits name.
const (
	adviceForChildren = "Give each child several items, let children make calls in turn, or use a set"
	adviceForBytes    = "Store large values elsewhere, and save their addresses"
)

// checkRoom ends the run unless the cluster can store more entries. The caller holds the mutex.
func (f *flow) checkRoom(kind StepKind, name string, entries int) error {
	switch {
	case entries == 0: // a former dead letter can be above the limits
	case f.entries+entries > f.maxEntries:
		advice := "Continue a long loop with a restart (Delivery.Restart)"
		if kind == KindCall {
			advice += ". The children of all calls count. " + adviceForChildren
		}
		return f.end(invalidStep("with %s %q, the job would have %d entries, and the limit is %d. %s",
			nounOf(kind), name, f.entries+entries, f.maxEntries, advice))
	case f.bytes+len(name) > f.maxBytes:
		return f.end(invalidStep("%s %q has no room, because the entries of the job have %d of %d bytes. %s",
			nounOf(kind), name, f.bytes, f.maxBytes, adviceForBytes))
	}
	return nil
}

// tooManyChildren returns the error of a call above MaxChildren. The caller holds the mutex.
func (f *flow) tooManyChildren(name string, children int) error {
	const mistake = "call %q has %d children, and the limit is %d. "
	calls := (children + MaxChildren - 1) / MaxChildren
	if sum := f.entries + calls + children; sum > f.maxEntries {
		return invalidStep(mistake+"With several calls, the job would have %d entries, and that limit is %d. %s",
			name, children, MaxChildren, sum, f.maxEntries, adviceForChildren)
	}
	return invalidStep(mistake+"Split it into several calls", name, children, MaxChildren)
}
