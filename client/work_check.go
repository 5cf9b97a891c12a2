package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
	"github.com/fastqueue/fastqueue/client/internal/edition"
)

func init() {
	apphook.Replay = func(ctx context.Context, m, job any) error {
		return replay(ctx, m.(Peeked), job.(func(context.Context, Delivery) error))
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

// Edition implements dryrun.Cluster. The job type brings its own.
func (checkedJob) Edition() edition.Edition { return 0 }

// Restarts implements dryrun.Cluster.
func (c checkedJob) Restarts() int64 { return c.restarts }

// SaveOptions implements dryrun.Cluster.
func (checkedJob) SaveOptions(string, bool, any, bool) error { return nil }

// BeginStep implements dryrun.Cluster.
func (checkedJob) BeginStep(string) error { return nil }

const replayTimeout = 30 * time.Second

// replayCheck follows the branches of a replay. A wait or an unsaved step halts only its own
// branch, so that the others reach their saved steps, whichever goroutine is first.
type replayCheck struct {
	present *Waiting
	reached sync.Map // the rollbackOptions of each step and call, by name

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
	return w.Kind == c.present.Kind && isSameSet(append([]string{w.Name}, w.OtherNames...), c.present.Names())
}

// replay returns what a handler does wrong, unless it leads a job to its present wait.
func replay(ctx context.Context, m Peeked, job func(context.Context, Delivery) error) error {
	check := &replayCheck{present: m.Waiting, halted: map[string]bool{}}
	attempt := &dryAttempt{cluster: checkedJob{m.Restarts}, isWorkflow: true, check: check}
	done := make(chan dryrun.Outcome, 1)
	go func() { done <- dryRun(ctx, attempt, deliveryOf(m), job) }()
	var o dryrun.Outcome
	select {
	case o = <-done:
	case <-time.After(replayTimeout):
		return fmt.Errorf("%w for %s", apphook.ErrHangs, replayTimeout)
	}
	returned, _ := o.Return.(ReturnOptions)
	switch wait := returned.Wait; {
	case o.Err != nil:
		return fmt.Errorf("does not get there: %w", o.Err)
	case o.Restart != "":
		return errors.New("restarts it")
	case wait == nil:
		return errors.New("finishes it")
	case !check.isPresent(wait):
		return fmt.Errorf("waits for %s %q", wait.Kind, append([]string{wait.Name}, wait.OtherNames...))
	}
	return check.compareRecords(m)
}

// deliveryOf returns a waiting job as it was just before its wait.
func deliveryOf(m Peeked) Delivery {
	d := Delivery{
		MessageID: m.MessageID, Body: m.Body, Attributes: m.Attributes, Topic: m.Topic,
		Failures: m.Failures, Steps: slices.Clone(m.Steps), MaxAttempts: new(0),
		SystemAttributes: map[string]string{
			"ApproximateReceiveCount": "1", "SentTimestamp": strconv.FormatInt(m.Sent.UnixMilli(), 10),
			"MessageGroupId": m.Group, keyField: m.Key, "Priority": strconv.Itoa(m.Priority),
			"Set": m.Set, "DeadLetterQueueSource": m.DeadLetterQueueSource,
		},
	}
	for i, e := range d.Steps {
		if e.Kind == KindCall && m.Waiting.Kind == KindCall && e.Name == m.Waiting.Name {
			d.Steps[i].Voided = &e.Time // the call compares its items, and begins again
		}
	}
	return d
}
