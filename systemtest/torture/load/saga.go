package load

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// A saga sends in a step, waits for one of two signals, calls a child, sleeps and restarts.

const (
	sagasQueue    = "sagas"
	bookingsQueue = "saga-bookings" // has their children
	outboxQueue   = "saga-outbox"   // has the sends of their steps, and no workers
	noticesQueue  = "saga-notices"  // has the notices of their deaths, and no workers
)

// The plan of a saga says where its owner stops it. The first three are names of waits that then
// have no other end, so that even a short round has each kind of stop.
const (
	atAnswer  = "answer"
	atBooking = "booking"
	atPause   = "pause"
	atRestart = "restart"  // the saga is a loop without waits
	anywhere  = "anywhere" // the stop races with signals, timeouts and the restart
	nowhere   = "nowhere"  // the saga dies before its end, and is retried
)

// sagaOwner keeps one saga open for each plan. Other workers only read created.
type sagaOwner struct {
	*worker
	created atomic.Bool      // the queues of sagas and inboxes exist
	open    map[string]*saga // by plan
}

type saga struct {
	plan, key string
	id        string // empty until a send is confirmed
	last      client.Peeked
}

// sagaRoles returns the workers for sagas and inboxes.
func (l *Load) sagaRoles() []role {
	o, n := &l.sagaOwner, min(l.o.Steps, 1)
	run := func(repeatsSaves bool) role {
		return role{n, func(w *worker) func(context.Context) {
			w.repeatsSaves = repeatsSaves
			return whenSet(&o.created, func(ctx context.Context) { w.runSteps(ctx, true, sagaHandlers) })
		}}
	}
	return []role{
		{n, func(w *worker) func(context.Context) {
			o.worker, o.open = w, map[string]*saga{}
			return o.step
		}},
		{n, func(w *worker) func(context.Context) {
			return whenSet(&o.created, (&inboxSender{worker: w}).step)
		}},
		run(false), run(true),
	}
}

func (o *sagaOwner) step(ctx context.Context) {
	if !o.created.Load() && !o.createQueues(ctx) {
		nodes.Pause(ctx, time.Second)
		return
	}
	for _, plan := range []string{atAnswer, atBooking, atPause, atRestart, anywhere, nowhere} {
		if o.open[plan] == nil {
			o.open[plan] = &saga{plan: plan, key: fmt.Sprint("saga-", o.bodies.Add(1))}
		}
	}
	o.visitAll(ctx)
}

// createQueues reports whether the queues now exist.
func (o *sagaOwner) createQueues(ctx context.Context) bool {
	for _, name := range []string{outboxQueue, noticesQueue, bookingsQueue, inboxesQueue, sagasQueue} {
		settings := client.QueueSettings{MaxAttempts: 1_000, MaxLength: nodes.QueueLength, MaxRetryDelay: 1}
		if name == sagasQueue {
			settings.OnDead = noticesQueue
		}
		if !o.confirms(ctx, "create "+name, nil, func(ctx context.Context) error {
			return o.ensureQueue(ctx, name, settings)
		}) {
			return false
		}
	}
	o.created.Store(true)
	return true
}

// visitAll also forgets the sagas that have ended.
func (o *sagaOwner) visitAll(ctx context.Context) {
	maps.DeleteFunc(o.open, func(_ string, s *saga) bool { return ctx.Err() == nil && o.visit(ctx, s) })
	nodes.Pause(ctx, o.upTo(visitPause))
}

func (o *sagaOwner) visit(ctx context.Context, s *saga) (ended bool) {
	if s.id == "" {
		o.sendOnce(ctx, s)
		return false
	}
	var job *client.Peeked
	if !o.confirms(ctx, "look at a saga", nil, func(ctx context.Context) (err error) {
		job, err = peekFlow(ctx, o.anyClient(), &flow{id: s.id}, sagasQueue)
		return err
	}) {
		return false
	}
	if job != nil && job.State != s.last.State {
		o.sendOnce(ctx, s) // a duplicate in every state, also after a stop
	}
	if o.history.AddSagaLook(s.id, job) {
		return true
	}
	s.last = *job
	o.advance(ctx, s)
	return false
}

func (o *sagaOwner) sendOnce(ctx context.Context, s *saga) {
	m := client.Message{
		Body: o.sagaBody(s.plan, 0), Key: s.key, IfExists: client.IfExistsOnce, Keep: queueKeep,
	}
	o.confirms(ctx, "send a saga", nil, func(ctx context.Context) error {
		sent, err := o.api.Send(ctx, sagasQueue, m, o.how...)
		if err == nil && s.id == "" {
			s.id = sent.MessageID
		}
		if err == nil {
			o.history.AddOnce(s.key, sent.MessageID)
		}
		return err
	})
}

// advance retries, stops or signals a saga. Some sagas get further stops after the first one.
func (o *sagaOwner) advance(ctx context.Context, s *saga) {
	job, ref := s.last, []client.Ref{client.ByID(s.id), client.ByKey(s.key)}[o.random.IntN(2)]
	isDue := job.Waiting != nil && job.Waiting.Name == s.plan || s.plan == atRestart && job.Restarts > 0
	mayStop := s.plan == anywhere || job.Stop != nil
	codes := expected{client.CodeMessageNotFound: true, client.CodeBusy: true}
	switch {
	case job.State == client.Dead:
		o.confirms(ctx, "retry a saga", codes, func(ctx context.Context) error {
			_, err := o.api.Return(ctx, sagasQueue, client.ByID(s.id), client.ReturnOptions{})
			return err
		})
	case isDue && job.Stop == nil, mayStop && o.random.IntN(6) == 0:
		reason := fmt.Sprint("stop-", o.bodies.Add(1))
		stop := o.repeatWithKey(ctx, "stop", reason, func(ctx context.Context, key client.SendOption) error {
			_, err := o.api.Stop(ctx, sagasQueue, ref, reason, key)
			return err
		})
		o.history.AddStop(s.id, stop)
	case waitsFor(job, client.KindSignal) && s.plan != atAnswer:
		name := answers()[o.random.IntN(2)]
		o.confirms(ctx, "answer a saga", codes, func(ctx context.Context) error {
			_, err := o.api.Signal(ctx, sagasQueue, ref, name, fmt.Sprintf("%q", o.token()))
			return err
		})
	}
}

// finish runs all sagas and inboxes to their end, and records what they have left.
func (o *sagaOwner) finish(ctx context.Context) {
	if !o.created.Load() {
		return
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	working, stop := context.WithCancel(ctx)
	defer stop()
	w := o.fork()
	w.repeatsSaves = true
	w.step = func(ctx context.Context) { w.runSteps(ctx, false, sagaHandlers) }
	workers.Go(func() { w.work(working) })

	for end := time.Now().Add(drainLimit); len(o.open) > 0 && time.Now().Before(end); {
		o.visitAll(ctx)
		if ctx.Err() != nil {
			return
		}
	}
	for _, s := range o.open {
		o.history.AddFinding(history.NoOutcome, fmt.Sprintf("the saga %s (%s) was still %s, with the "+
			"wait %+v and the stop %+v", s.id, s.plan, s.last.State, s.last.Waiting, s.last.Stop))
	}
	for _, read := range []func(context.Context) error{o.readDeadInboxes, o.readOutbox} {
		err := nodes.Until(ctx, drainLimit, "sagas and inboxes are read", func() error { return read(ctx) })
		if err != nil && ctx.Err() == nil {
			o.history.AddFinding(history.Unexpected, err.Error())
		}
	}
}

func (o *sagaOwner) readOutbox(ctx context.Context) error {
	outbox := history.Outbox{Start: time.Now(), Sends: map[string]int{}, Notices: map[string]int{}}
	for m, err := range o.allNodes.Peek(ctx, outboxQueue, client.Filter{}) {
		if err != nil {
			return err
		}
		outbox.Sends[m.Body]++
	}
	for m, err := range o.allNodes.Peek(ctx, noticesQueue, client.Filter{}) {
		if err != nil {
			return err
		}
		outbox.Notices[m.Attributes["fastqueue.dead.id"].StringValue]++
	}
	o.history.SetOutbox(outbox)
	return nil
}
