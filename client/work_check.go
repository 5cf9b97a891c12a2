package client

import (
	"context"
	"encoding/json" // v1: it reads stored values as a step does, with exact numbers
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

func init() {
	apphook.Replay = func(ctx context.Context, m, job any) error {
		return replay(ctx, m.(Peeked), job.(func(context.Context, Delivery) error))
	}
	apphook.NeedsReplay = func(peeked any) bool {
		m := peeked.(Peeked)
		return m.Waiting != nil || m.DeadLetterQueueSource == "" && newestEntry(m.Steps, m.Queue) != nil
	}
	apphook.ReadOnly = func(original any) any {
		c := original.(*Client)
		return &Client{bases: c.bases, timeout: c.timeout, retryFor: c.retryFor, http: c.http,
			lanes: c.lanes, sessions: c.sessions, isReadOnly: true}
	}
}

var errReadOnly = errors.New("a check writes nothing: move this request into a step, because each run repeats it")

// mustNotWrite reports whether a request comes from a handler that App.Check replays.
func (c *Client) mustNotWrite(ctx context.Context) bool { return c.isReadOnly || apphook.IsReplay(ctx) }

// checkedJob is the dryrun.Cluster of a replay, in which no step runs.
type checkedJob struct{ restarts int64 }

// Restarts implements dryrun.Cluster.
func (c checkedJob) Restarts() int64 { return c.restarts }

// SaveOptions implements dryrun.Cluster.
func (checkedJob) SaveOptions(string, bool, any, bool, int64) error { return nil }

// BeginStep implements dryrun.Cluster.
func (checkedJob) BeginStep(string) error { return nil }

// errChecked ends the replay of a job that does not wait, because code beyond its newest entry may
// never have run.
var errChecked = errors.New("the check has reached the newest entry")

// replayTimeout limits a replay, beyond the time that the job's newest entry allows.
const replayTimeout = 30 * time.Second

// replayCheck follows the branches of a replay. A wait or an unsaved step halts only its own
// branch, so that the others reach their saved steps, whichever goroutine is first.
type replayCheck struct {
	present *Waiting // nil: the job does not wait, and the replay ends at its newest entry
	queue   string
	handler string   // the goroutineID of the handler
	reached sync.Map // the rollbackOptions of each step and call, by name

	countsPresent bool                  // Has is true for the present wait
	wasAsked      atomic.Bool           // the handler has called Has for that wait
	change        atomic.Pointer[error] // why a worker would hold the job

	// The mutex of the flow guards these fields.
	halted map[string]bool // by goroutineID
	ended  *runEnded       // the present wait, or else the first halt
}

// reach notes a step or call. c can be nil.
func (c *replayCheck) reach(name string, o rollbackOptions) {
	if c != nil {
		c.reached.Store(name, o)
	}
}

func (c *replayCheck) haltAtStep(name string) error {
	return c.halt(&runEnded{err: fmt.Errorf("step %q is not saved, and would run", name)})
}

// halt ends a branch. A branch that ignores the error cannot reach the present wait afterwards.
func (c *replayCheck) halt(end *runEnded) error {
	branch := goroutineID()
	hasArrived := end.wait != nil && c.isPresent(end.wait.Wait) && !c.halted[branch]
	if c.ended == nil || hasArrived {
		c.ended = end
	}
	c.halted[branch] = true
	return end
}

func (c *replayCheck) isPresent(w *JobWait) bool {
	return c.present != nil && w.Kind == c.present.Kind &&
		isSameSet(append([]string{w.Name}, w.OtherNames...), c.present.Names())
}

// hasHaltedBranch reports whether the caller's branch would not get this far in a worker. c can be nil.
func (c *replayCheck) hasHaltedBranch() bool { return c != nil && c.halted[goroutineID()] }

// mayCatchUp reports whether another branch may still reach the newest entry. A check replays its
// jobs in turn, so it does not wait for a handler that has only one goroutine.
func (c *replayCheck) mayCatchUp() bool {
	branch := goroutineID()
	if c.halted[branch] {
		return false
	}
	if branch != c.handler {
		return true
	}
	stacks := make([]byte, 1<<20)
	n := runtime.Stack(stacks, true)
	// The stack of a goroutine ends with "created by FUNCTION in goroutine ID".
	return n == len(stacks) || strings.Contains(string(stacks[:n]), " in goroutine "+branch+"\n")
}

// hasPresent answers Has for the name of the present wait. c can be nil.
func (c *replayCheck) hasPresent(name string) bool {
	if c == nil || c.present == nil || c.present.Name != name {
		return false
	}
	c.wasAsked.Store(true)
	return c.countsPresent
}

// replay returns what a handler does wrong. A waiting job must reach its present wait, and no job
// may begin something new before its newest entry.
//
// Has is false for the present wait in the run that has begun it, and true in the next one. A guard
// can rely on either answer, so a handler that has asked gets a second replay if the first fails.
func replay(ctx context.Context, m Peeked, job func(context.Context, Delivery) error) error {
	first := &replayCheck{present: m.Waiting, queue: m.Queue, halted: map[string]bool{}}
	err := first.run(ctx, m, job)
	if err == nil || !first.wasAsked.Load() || errors.Is(err, apphook.ErrHangs) {
		return err
	}
	second := &replayCheck{present: m.Waiting, queue: m.Queue, halted: map[string]bool{}, countsPresent: true}
	return second.run(ctx, m, job)
}

func (c *replayCheck) run(ctx context.Context, m Peeked, job func(context.Context, Delivery) error) error {
	attempt := &dryAttempt{cluster: checkedJob{m.Restarts}, check: c}
	done := make(chan dryrun.Outcome, 1)
	go func() {
		c.handler = goroutineID()
		done <- dryRun(ctx, attempt, deliveryOf(m), job)
	}()
	timeout := replayTimeout + min(newestEntry(m.Steps, m.Queue).replayAllowance(), maxCatchUpTime)
	var o dryrun.Outcome
	select {
	case o = <-done:
	case <-time.After(timeout):
		return fmt.Errorf("%w for %s", apphook.ErrHangs, timeout)
	}
	if c.present != nil {
		// The entry of a present call is the newest one, and the replay has reached it.
		if err := c.compareWait(m, o); err != nil || c.present.Kind == KindCall {
			return err
		}
	}
	if change := c.change.Load(); change != nil {
		return fmt.Errorf("fails with %w", *change)
	}
	return nil
}

// compareWait fails unless a replay has led a job to its present wait.
func (c *replayCheck) compareWait(m Peeked, o dryrun.Outcome) error {
	returned, _ := o.Return.(ReturnOptions)
	switch wait := returned.Wait; {
	case o.Err != nil:
		return fmt.Errorf("does not get there: %w", o.Err)
	case o.Restart != "":
		return errors.New("restarts it")
	case wait == nil:
		return errors.New("finishes it")
	case !c.isPresent(wait):
		return fmt.Errorf("waits for %s %q", wait.Kind, append([]string{wait.Name}, wait.OtherNames...))
	}
	return c.compareRecords(m)
}

// deliveryOf returns a job as it was just before its wait, if it has one.
func deliveryOf(m Peeked) Delivery {
	d := Delivery{
		MessageID: m.MessageID, Body: m.Body, Attributes: m.Attributes, Topic: m.Topic, Compensates: m.Compensates,
		Failures: m.Failures, Steps: slices.Clone(m.Steps), MaxAttempts: new(0), Planned: m.Planned,
		SystemAttributes: map[string]string{
			"ApproximateReceiveCount": "1", "SentTimestamp": strconv.FormatInt(m.Sent.UnixMilli(), 10),
			"MessageGroupId": m.Group, keyField: m.Key, "Priority": strconv.Itoa(m.Priority),
			"Set": m.Set, "DeadLetterQueueSource": m.DeadLetterQueueSource,
		},
	}
	for i, e := range d.Steps {
		if e.Kind == KindCall && m.Waiting != nil && m.Waiting.Kind == KindCall && e.Name == m.Waiting.Name {
			d.Steps[i].Voided = &e.Time // the call compares its items, and begins again
		}
	}
	return d
}

// compareRecords fails unless the replay has asked for the compensations and the commit that a
// job has saved. It only logs other steps and calls that the replay has not reached.
func (c *replayCheck) compareRecords(m Peeked) error {
	saved := savedOptions(m.Steps)
	var unreached []string
	for _, e := range m.Steps {
		if !slices.Contains([]StepKind{KindStep, KindCall, KindCompensation, KindCommit}, e.Kind) {
			continue
		}
		value, isReached := c.reached.Load(e.Name)
		o, _ := value.(rollbackOptions)
		isForeign := m.DeadLetterQueueSource != "" && e.SavedIn == m.DeadLetterQueueSource
		switch {
		case isReached && o.summary() != saved[e.Name].summary():
			return fmt.Errorf("gives %q %s, and the job has saved %s", e.Name, o.summary(), saved[e.Name].summary())
		case e.Voided != nil, isForeign:
		case !isReached && (e.Kind == KindStep || e.Kind == KindCall):
			unreached = append(unreached, e.Name)
		case !isReached:
			return fmt.Errorf("does not reach %q, whose %s the job has saved", e.Name, e.Kind)
		case e.Kind == KindCompensation && !isSameJSON(o.onRollback.Message.Body, e.Value):
			return fmt.Errorf("gives the compensation of %q the payload %.200s, and the job has saved %.200s",
				e.Name, o.onRollback.Message.Body, e.Value)
		}
	}
	if len(unreached) > 0 {
		slog.Info("fastqueue: the new code does not reach some saved steps or calls. A renamed one would run again",
			"job", m.MessageID, "steps", unreached)
	}
	return nil
}

func savedOptions(entries []StepEntry) map[string]rollbackOptions {
	saved := map[string]rollbackOptions{}
	for _, e := range entries {
		o := saved[e.Name]
		if e.Kind == KindCompensation {
			o.onRollback = &FollowUp{Queue: e.Queue}
		}
		o.commit = o.commit || e.Kind == KindCommit
		saved[e.Name] = o
	}
	return saved
}

func isSameJSON(a, b string) bool {
	var values [2]any
	for i, text := range []string{a, b} {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber() // a float would round large IDs
		if !json.Valid([]byte(text)) || decoder.Decode(&values[i]) != nil {
			return a == b
		}
	}
	dropNewZeros(values[0], values[1])
	return reflect.DeepEqual(values[0], values[1])
}

// dropNewZeros removes the fields that a struct has gained, because it reads the same without them.
func dropNewZeros(given, saved any) {
	fields, _ := given.(map[string]any)
	before, _ := saved.(map[string]any)
	for name, value := range fields {
		if old, ok := before[name]; ok {
			dropNewZeros(value, old)
		} else if value == nil || value == false || value == "" || value == json.Number("0") {
			delete(fields, name)
		}
	}
}

func (o rollbackOptions) summary() string {
	text := "no OnRollback"
	if o.onRollback != nil {
		text = "OnRollback to " + o.onRollback.Queue
	}
	if o.commit {
		return text + " and Commit"
	}
	return text + " and no Commit"
}
