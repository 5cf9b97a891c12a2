package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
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

// Restarts implements dryrun.Cluster.
func (c checkedJob) Restarts() int64 { return c.restarts }

// SaveOptions implements dryrun.Cluster.
func (checkedJob) SaveOptions(string, bool, any, bool) error { return nil }

// BeginStep implements dryrun.Cluster.
func (checkedJob) BeginStep(name string) error {
	return fmt.Errorf("step %q is not saved, and would run", name)
}

// replay returns what a handler does wrong, unless it leads a job to its present wait.
func replay(ctx context.Context, m Peeked, job func(context.Context, Delivery) error) error {
	attempt := &dryAttempt{cluster: checkedJob{m.Restarts}, isWorkflow: true, asked: map[string]rollbackOptions{}}
	o := dryRun(ctx, attempt, deliveryOf(m), job)
	returned, _ := o.Return.(ReturnOptions)
	switch wait := returned.Wait; {
	case o.Err != nil:
		return fmt.Errorf("does not get there: %w", o.Err)
	case o.Restart != "":
		return errors.New("restarts it")
	case wait == nil:
		return errors.New("finishes it")
	case wait.Kind != m.Waiting.Kind || !isSameSet(append([]string{wait.Name}, wait.OtherNames...), m.Waiting.Names()):
		return fmt.Errorf("waits for %s %q", wait.Kind, append([]string{wait.Name}, wait.OtherNames...))
	}
	return compareOptions(m.Steps, attempt.asked)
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

// compareOptions fails if a saved step or call was asked for with other options than it has.
func compareOptions(entries []StepEntry, asked map[string]rollbackOptions) error {
	saved := map[string]rollbackOptions{}
	for _, e := range entries {
		o := saved[e.Name]
		if e.Kind == KindCompensation {
			o.onRollback = &FollowUp{Queue: e.Queue}
		}
		o.commit = o.commit || e.Kind == KindCommit
		saved[e.Name] = o
	}
	for _, e := range entries {
		if o, ok := asked[e.Name]; ok && o.summary() != saved[e.Name].summary() {
			return fmt.Errorf("gives %q %s, and the job has saved %s", e.Name, o.summary(), saved[e.Name].summary())
		}
	}
	return nil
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
