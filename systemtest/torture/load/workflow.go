package load

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The queues of jobs with steps, and of their children.
const (
	flowsQueue      = "flows"
	movedFlowsQueue = "moved-flows" // owners move jobs between it and flowsQueue
	deadFlowsQueue  = "dead-flows"

	partsQueue         = "parts"
	movedPartsQueue    = "moved-parts"
	deadPartsQueue     = "dead-parts"
	purgedPartsQueue   = "purged-parts"   // has no workers
	expiringPartsQueue = "expiring-parts" // has no workers
)

const (
	openFlows   = 6                      // of one owner, without those whose children have to expire
	maxChildren = 4                      // of a job
	visitPause  = 500 * time.Millisecond // maximum time between two visits of an owner to all its jobs
)

func (l *Load) createStepQueues(ctx context.Context) error {
	for _, name := range []string{
		deadFlowsQueue, flowsQueue, movedFlowsQueue,
		deadPartsQueue, partsQueue, movedPartsQueue, purgedPartsQueue, expiringPartsQueue,
	} {
		var settings client.QueueSettings
		switch name {
		case flowsQueue, movedFlowsQueue:
			settings.MaxAttempts, settings.DeadLetterQueue = maxAttempts, deadFlowsQueue
			settings.Retention = int64(retention.Seconds())
		case partsQueue:
			settings.MaxAttempts, settings.DeadLetterQueue = 1_000, deadPartsQueue
		case expiringPartsQueue:
			settings.Retention = int64(retention.Seconds())
		}
		settings.MaxRetryDelay = int64(maxRetryDelay.Seconds())
		if err := l.cluster.CreateQueue(ctx, name, settings); err != nil {
			return err
		}
	}
	return nil
}

// flow is a job with steps. Only its owner uses the last fields.
type flow struct {
	id, key    string
	queues     []string // all in which it can be
	childQueue string
	sent       time.Time   // end of its confirmed send
	ended      atomic.Bool // its owner has seen its end

	queue string // where it was last
	last  client.Peeked
}

// owner sends jobs with steps, and does to them what producers and operators do.
type owner struct {
	*worker
	open []*flow
}

func (w *worker) newOwner() *owner {
	o := &owner{worker: w}
	w.owners = append(w.owners, o)
	return o
}

func (o *owner) step(ctx context.Context) {
	for range 4 { // with an interval between the steps, few signals would meet their waits
		active := 0
		for _, f := range o.open {
			if f.childQueue != expiringPartsQueue {
				active++
			}
		}
		if active < openFlows && ctx.Err() == nil {
			o.start(ctx)
		}
		o.visitAll(ctx, o.disturb)
		nodes.Pause(ctx, o.upTo(visitPause))
	}
}

// start sends a job. If the outcome is unknown, the job has no owner and stops at its last wait for a signal.
func (o *owner) start(ctx context.Context) {
	f := &flow{key: fmt.Sprint("flow-", o.bodies.Add(1)), queue: flowsQueue, childQueue: partsQueue}
	f.queues = []string{flowsQueue, movedFlowsQueue, deadFlowsQueue}
	switch o.random.IntN(12) {
	case 0:
		f.childQueue = expiringPartsQueue
	case 1, 2:
		f.childQueue = purgedPartsQueue
	}
	words, ends := []string{o.secret, f.childQueue}, []string{endsDone}
	if f.childQueue == partsQueue {
		ends = []string{endsDone, endsDone, endsLate, endsLate, endsMoved, endsDead, endsCancelled}
	}
	for range 1 + o.random.IntN(maxChildren) {
		words = append(words, ends[o.random.IntN(len(ends))])
	}
	span, err := o.request(ctx, func(ctx context.Context) error {
		sent, err := o.api.Send(ctx, f.queue, client.Message{Body: strings.Join(words, " "), Key: f.key, Keep: queueKeep})
		f.id = sent.MessageID
		return err
	})
	if outcome, _ := o.outcomeOf("send a job with steps", err, nil); outcome == history.OK {
		f.sent, o.open = span.End, append(o.open, f)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.flows = append(o.flows, f)
	}
}

// visitAll looks at all open jobs, helps those that need it, and calls then for each of the others.
func (o *owner) visitAll(ctx context.Context, then func(context.Context, *flow)) {
	for _, f := range o.open {
		if ctx.Err() != nil || !o.visit(ctx, f) {
			continue
		}
		switch job := f.last; {
		case job.State == client.Done || job.State == client.Cancelled || job.State == client.Expired:
			f.ended.Store(true)
		case f.queue == deadFlowsQueue:
			o.returnJob(ctx, f, "")
		case waitsFor(job, client.KindSignal) && job.Until == nil:
			o.signal(ctx, f)
		case waitsFor(job, client.KindCall) && f.childQueue == purgedPartsQueue:
			o.command(ctx, "purge children", purgeQueue(purgedPartsQueue))
		default:
			then(ctx, f)
		}
	}
	o.open = slices.DeleteFunc(o.open, func(f *flow) bool { return f.ended.Load() })
}

func waitsFor(job client.Peeked, kind client.StepKind) bool {
	return job.Waiting != nil && job.Waiting.Kind == kind
}

// visit peeks at a job through any node, and reports whether it has found it. A job that moves can be missed.
func (o *owner) visit(ctx context.Context, f *flow) bool {
	var job *client.Peeked
	span, err := o.request(ctx, func(ctx context.Context) (err error) {
		job, err = peekFlow(ctx, o.anyClient(), f, f.queue)
		return err
	})
	if o.outcomeOf("look at a job with steps", err, nil); job == nil {
		return false
	}
	if job.State != f.last.State || len(job.Steps) != len(f.last.Steps) || o.random.IntN(8) == 0 { // few others are news
		o.history.AddStepLook(f.id, &history.StepLook{Span: span, Job: job})
	}
	f.last, f.queue = *job, job.Queue
	return true
}

// peekFlow looks for a job in one queue and then in all. It sets Peeked.Queue, and returns nil if it finds none.
func peekFlow(ctx context.Context, api *client.Client, f *flow, first string) (*client.Peeked, error) {
	for _, queue := range append([]string{first}, f.queues...) {
		job, err := api.PeekOne(ctx, queue, client.ByID(f.id))
		if hasCode(err, client.CodeMessageNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}
		if job.Queue == "" {
			job.Queue = queue
		}
		return &job, nil
	}
	return nil, nil
}

// disturb sometimes sends a signal, in any state of the job. More rarely, it moves or cancels the job.
func (o *owner) disturb(ctx context.Context, f *flow) {
	if waitsFor(f.last, client.KindCall) && f.childQueue == expiringPartsQueue {
		return // it must outlast its own retention
	}
	switch n := o.random.IntN(400); {
	case n == 0:
		o.history.AddWorkflowEnd(f.id)
		o.command(ctx, "cancel a job with steps", func(ctx context.Context, api *client.Client) error {
			return api.Cancel(ctx, f.queue, client.ByID(f.id))
		})
	case n < 20 && f.childQueue != expiringPartsQueue: // a move would end its retention
		to := map[string]string{flowsQueue: movedFlowsQueue, movedFlowsQueue: flowsQueue}[f.queue]
		if o.returnJob(ctx, f, to) {
			o.history.AddWorkflowMove()
		}
	case n < 80:
		o.signal(ctx, f)
	}
}

// returnJob retries or moves a job, and reports whether that has succeeded.
func (o *owner) returnJob(ctx context.Context, f *flow, to string, redoNames ...string) bool {
	how, redo := client.ReturnOptions{Queue: to}, len(redoNames) > 0
	span, err := o.request(ctx, func(ctx context.Context) (err error) {
		if redo {
			_, err = o.api.Redo(ctx, f.queue, client.ByID(f.id), redoNames, how)
		} else {
			_, err = o.api.Return(ctx, f.queue, client.ByID(f.id), how)
		}
		return err
	})
	outcome, _ := o.outcomeOf("return a job with steps", err, expected{
		client.CodeMessageNotFound: true, client.CodeJobWaits: true, client.CodeBusy: true,
		client.CodeJobNotDead: redo, client.CodeInvalidStep: redo,
	})
	if outcome != history.Rejected {
		o.history.AddRetry(f.id, history.Retry{Start: span.Start, Redo: redo})
	}
	return outcome == history.OK
}

func purgeQueue(name string) call {
	return func(ctx context.Context, api *client.Client) error {
		_, err := api.PurgeQueue(ctx, name, client.Force(true))
		return err
	}
}

// command sends a request of an operator.
func (o *owner) command(ctx context.Context, what string, c call) {
	_, err := o.request(ctx, func(ctx context.Context) error { return c(ctx, o.api) })
	codes := expected{client.CodeMessageNotFound: true, client.CodeJobWaits: true, client.CodeBusy: true}
	o.outcomeOf(what, err, codes)
}

// signal sends a signal by ID or key.
func (o *owner) signal(ctx context.Context, f *flow) {
	value := strconv.Quote(o.token())
	job := []client.Ref{client.ByID(f.id), client.ByKey(f.key)}[o.random.IntN(2)]
	s := o.repeatWithKey(ctx, "signal", value, func(ctx context.Context, key client.SendOption) error {
		_, err := o.api.Signal(ctx, f.queue, job, signalName, value, key)
		return err
	})
	o.history.AddSignal(f.id, &s)
}
