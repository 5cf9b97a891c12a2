package clienttest

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

// Attempt is how one attempt of a job has ended.
type Attempt struct {
	Err        error              // nil: the job is done. A panic is a *client.PanicError
	Dead       bool               // the job has given up, or has failed in its last attempt
	RetryAfter *time.Duration     // the wait that the job has chosen with client.RetryAfter; nil: none
	Result     string             // only if the job is done
	Progress   []string           // all that it has reported, also in replays
	Output     string             // what it has written to Delivery.Output, as readers would see it
	FollowUps  []client.FollowUp  // only if the job is done
	Steps      []client.StepEntry // its entries. A sleep or a timeout has Began, and the Time at which it would end
	Children   []client.FollowUp  // all that its calls have sent

	Sent     []client.FollowUp // all that its saved steps and its restarts have sent, however the job ends
	Restarts []string          // the new body of each restart. Steps has only the entries since the last one
	Stopped  bool              // the job is cancelled, because of the *client.StoppedError in Err

	RolledBack    bool              // the job is cancelled because of Err, and not Dead
	Compensations []client.FollowUp // those that the rollback has sent
	Held          []client.FollowUp // the compensations that a failed or dead job keeps

	Compensates []client.Compensated // what each of Compensations gets as Delivery.Compensates, without a Queue

	Pause client.PauseScope // what the job has paused; empty: nothing
}

// Run runs one attempt of a job, without a node. Usually d needs only a Body, but LastAttempt, Failures, Steps,
// MaxAttempts and SystemAttributes have their effect. The job counts as kept, so it has a result.
//
// Run skips waits, and runs the job again from its first line after each step and wait. So an effect outside a step
// happens several times. A step that fails ends the attempt. To test what follows its last failure, set LastAttempt.
// A WaitFor times out unless it has a WithSignal, and each call needs a WithChildren. Run follows restarts.
//
// Run does not know your queues. Use Start to see whether the cluster accepts the follow-up jobs and children.
func Run(ctx context.Context, d client.Delivery, job func(context.Context, client.Delivery) error, options ...RunOption) Attempt {
	system := map[string]string{countAttribute: "1", "KeepSeconds": "3600"}
	maps.Copy(system, d.SystemAttributes)
	d.SystemAttributes, d.MessageID = system, cmp.Or(d.MessageID, messageID(1))
	if d.Steps = slices.Clone(d.Steps); d.MaxAttempts == nil {
		if d.MaxAttempts = new(0); d.LastAttempt {
			*d.MaxAttempts = d.ReceiveCount()
		}
	}
	w := world{children: map[string][]any{}, maxRestarts: defaultMaxRestarts,
		job: &d, compensations: map[string]client.Message{}}
	for _, option := range options {
		option(&w)
	}
	var a Attempt
	run := dryrun.NewAttempt(&w)
	for hasWaited := false; ; {
		o := runOnce(ctx, run, withAwaitedSignal(d, hasWaited), job)
		returned, _ := o.Return.(client.ReturnOptions)
		saved, _ := o.Saved.([]client.StepEntry)
		sent, _ := o.Sent.([]client.FollowUp)
		a.Sent = append(a.Sent, sent...)
		a.Output += o.Output
		hasWaited = returned.Wait != nil
		if hasWaited {
			var ends []client.StepEntry
			ends, o.Err = w.endWait(returned, o, saved)
			saved, returned = append(saved, ends...), client.ReturnOptions{Dead: errors.Is(o.Err, errStopSwallowed)}
		}
		d.Steps = append(d.Steps, saved...)
		if o.Err == nil {
			if o.Err = w.overrule(o); o.Err != nil {
				returned.Dead, o.Restart, o.Result = true, "", ""
			}
		}
		if o.Restart != "" {
			o.Err = w.restart(&d, &a, o)
		}
		if len(saved) > 0 || o.Restart != "" {
			d.SystemAttributes = maps.Clone(d.SystemAttributes)
			d.SystemAttributes[countAttribute], d.LastAttempt = "1", *d.MaxAttempts == 1
		}
		if a.Progress = append(a.Progress, o.Progress...); o.Again && o.Err == nil {
			continue
		}
		a.Err, a.Dead, a.RetryAfter = o.Err, returned.Dead || d.LastAttempt && returned.Error != "", returned.Delay
		a.Result, a.Steps, a.Children = o.Result, d.Steps, w.sent
		a.Stopped, a.Pause = o.Stopped, client.PauseScope(o.Pause)
		w.settle(&a, o.RollsBack)
		if a.Err == nil {
			a.FollowUps, _ = o.FollowUps.([]client.FollowUp)
		}
		return a
	}
}

const countAttribute = "ApproximateReceiveCount"

// withAwaitedSignal marks the signal that has ended a wait, as a cluster does for the next run.
func withAwaitedSignal(d client.Delivery, hasWaited bool) client.Delivery {
	if last := len(d.Steps) - 1; hasWaited && d.Steps[last].Kind == client.KindSignal {
		d.Steps = slices.Clone(d.Steps)
		d.Steps[last].Awaited = true
	}
	return d
}

func runOnce(ctx context.Context, run dryrun.Run, d client.Delivery, job func(context.Context, client.Delivery) error) dryrun.Outcome {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return run(ctx, d, job)
}
