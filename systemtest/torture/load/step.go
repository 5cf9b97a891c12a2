package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const (
	signalName = "approval"
	callName   = "parts"

	killEvery = 20                    // one of so many moments in a run kills its worker
	killDelay = 10 * time.Millisecond // maximum time from that moment to a delayed kill: about one request
	stepSlots = 4
)

// More ways in which a child ends, besides endsDone, endsDead and endsCancelled.
const (
	endsLate  = "late"  // its first attempt fails
	endsMoved = "moved" // it is done in another queue
)

var errPlanned = errors.New("torture: failure")

// stepWorker runs jobs with steps and their children, until its shift ends or it is killed.
type stepWorker struct {
	*Load
	mortal bool
	api    *client.Client
	line   *lifeline
	shift  context.Context // stop ends it
	stop   context.CancelFunc
	cutOff sync.Once // counts the kill when it ends the first handler
}

func (w *worker) runMortalSteps(ctx context.Context) { w.runSteps(ctx, true, flowHandlers) }

func flowHandlers(s *stepWorker) []client.Handler {
	return []client.Handler{
		{Queue: flowsQueue, Job: s.runJob},
		{Queue: movedFlowsQueue, Job: s.runJob},
		{Queue: partsQueue, Job: s.childIn(partsQueue)},
		{Queue: movedPartsQueue, Job: s.childIn(movedPartsQueue)},
	}
}

// runSteps runs one stepWorker. A killed one ends in the background, so that the next one begins at once.
func (w *worker) runSteps(ctx context.Context, mortal bool, handlers func(*stepWorker) []client.Handler) {
	line := newLifeline(w.base)
	config := w.users[0].with(client.Config{
		URLs: w.urls(w.random.IntN(len(w.nodes))), Ordered: true, Transport: line, Protocol: client.OnlyHTTP,
	})
	if w.repeatsSaves {
		line.base = saveRepeater{w.base}
	} else if w.o.Streams && w.random.IntN(3) > 0 {
		config.Protocol = client.OnlyStream
	}
	api, err := client.New(config)
	if err != nil {
		w.history.AddFinding(history.Unexpected, "create a worker for steps: "+err.Error())
		return
	}
	ctx, stop := context.WithTimeout(ctx, shift+w.upTo(shift))
	defer stop()
	s := &stepWorker{Load: w.Load, mortal: mortal, api: api, line: line, shift: ctx, stop: stop}
	if mortal { // also while it is idle, receives or renews a lease
		defer time.AfterFunc(w.upTo(2*shift), s.kill).Stop()
	}
	w.running.Go(func() {
		defer s.kill()
		defer api.Close()
		o := client.WorkerOptions{
			Concurrency: stepSlots, VisibilityTimeout: handledLease, Wait: longestWait, DrainTime: time.Second, OnError: func(error) {},
		}
		err := api.WorkQueues(ctx, o, handlers(s)...)
		if err != nil && line.alive.Err() == nil {
			w.history.AddFinding(history.Unexpected, "a worker for steps has ended: "+err.Error())
		}
	})
	<-ctx.Done()
}

func (s *stepWorker) kill() {
	s.line.cut()
	s.stop()
}

// mayDie sometimes kills the worker: at once, or while its next request is under way.
func (s *stepWorker) mayDie() {
	switch n := rand.IntN(2 * killEvery); {
	case !s.mortal:
	case n == 0:
		s.kill()
	case n == 1:
		time.AfterFunc(rand.N(killDelay), s.kill)
	}
	s.endIfKilled()
}

// endIfKilled ends a handler of a killed worker, without a return to its callers.
func (s *stepWorker) endIfKilled() {
	if s.line.alive.Err() != nil {
		s.cutOff.Do(s.history.AddKill)
		runtime.Goexit()
	}
}

// token returns a text that no other step, signal or child has.
func (l *Load) token() string { return fmt.Sprint(l.secret, "-", l.bodies.Add(1)) }

// beginRun records the delivery of a job that calls children.
func (s *stepWorker) beginRun(d client.Delivery) {
	s.endIfKilled()
	s.history.AddRun(d.MessageID, &history.Run{At: time.Now(), Attempt: d.ReceiveCount(), Entries: d.Steps})
	for _, e := range d.Steps {
		if e.Kind == client.KindCall && e.Voided != nil {
			s.repeatedCalls.Store(d.MessageID, true)
		}
	}
}

// hasRepeatedCall reports whether a retry has voided the call of a job. The job's records do not
// show that for long, because the repeated call overwrites the void one.
func (l *Load) hasRepeatedCall(id string) bool {
	_, repeated := l.repeatedCalls.Load(id)
	return repeated
}

// runJob is the handler of all flows. A body has the queue of the children, and how each of them ends.
func (s *stepWorker) runJob(ctx context.Context, d client.Delivery) error {
	s.beginRun(d)
	if err := s.step(ctx, d, "begin"); err != nil {
		return err
	}
	for i := range history.TimedWaits + 1 {
		if err := s.awaitSignal(ctx, d, i); err != nil {
			return err
		}
	}
	if err := s.step(ctx, d, "prepare"); err != nil {
		return err
	}
	if err := s.call(ctx, d); err != nil {
		return err
	}
	for i := range history.TimedWaits {
		if err := d.Wait(ctx, "pause", history.WaitTime); err != nil {
			return err
		}
		if err := s.step(ctx, d, fmt.Sprint("finish-", i)); err != nil {
			return err
		}
	}
	s.history.AddWorkflowEnd(d.MessageID)
	return nil
}

// step runs a step that sometimes fails. After two failures its job is dead, until its owner retries it.
func (s *stepWorker) step(ctx context.Context, d client.Delivery, name string) error {
	ran := false
	value, err := client.Step(ctx, d, name, func(context.Context) (string, error) {
		ran = true
		time.Sleep(rand.N(resultPause)) // signals and moves meet a running job
		effect := s.token()
		if s.mayDie(); rand.IntN(5) == 0 {
			return "", client.RetryAfter(0, errPlanned)
		}
		return effect, nil
	}, client.Attempts(2))
	if err == nil && ran {
		o := &history.StepOutcome{At: time.Now(), Kind: client.KindStep, Name: name, Value: strconv.Quote(value)}
		s.history.AddStepOutcome(d.MessageID, o)
		s.mayDie()
	}
	s.endIfKilled()
	return err
}

// awaitSignal is one of several waits with the same name. The last one has no timeout.
func (s *stepWorker) awaitSignal(ctx context.Context, d client.Delivery, index int) error {
	timeout := history.WaitTime
	if index == history.TimedWaits {
		timeout = client.Forever
	}
	value, err := client.WaitFor[string](ctx, d, signalName, timeout)
	o := &history.StepOutcome{At: time.Now(), Kind: client.KindSignal, Name: signalName, Index: index}
	if o.Value = strconv.Quote(value); client.IsFailure(err) {
		o.Value = history.TimedOut
	} else if err != nil {
		return err
	}
	s.history.AddStepOutcome(d.MessageID, o)
	return nil
}

// call sends the children. A dead child makes the job dead once, so that a retry sends the failed ones again.
func (s *stepWorker) call(ctx context.Context, d client.Delivery) error {
	words := strings.Fields(d.Body)
	queue, ends := words[1], words[2:]
	var children []client.Message
	for i, end := range ends {
		children = append(children, client.Message{Body: fmt.Sprint(s.secret, " ", d.MessageID, " ", i, " ", end)})
		if queue != partsQueue { // no worker gets it
			s.history.AddChildEnd(d.MessageID, i, string(client.Cancelled), time.Now())
		}
		if queue == expiringPartsQueue {
			s.history.AddChildEnd(d.MessageID, i, string(client.Expired), time.Now().Add(retention/2))
		}
	}
	_, err := client.CallMany[string](ctx, d, callName, queue, children)
	if client.IsFailure(err) && (s.hasRepeatedCall(d.MessageID) || !slices.Contains(ends, endsDead)) {
		return nil
	}
	return err
}

// childIn returns the handler of the children in a queue. A body has the parent, the index and the way to end.
func (s *stepWorker) childIn(queue string) func(context.Context, client.Delivery) error {
	return func(ctx context.Context, d client.Delivery) error {
		s.endIfKilled()
		words := strings.Fields(d.Body)
		parent, end, token := words[1], words[3], s.token()
		index, _ := strconv.Atoi(words[2]) // the check reports an outcome with a wrong index
		s.history.AddChild(parent, d.MessageID)
		time.Sleep(rand.N(resultPause))
		s.mayDie()
		var err error
		switch {
		case end == endsDead:
			s.history.AddChildEnd(parent, index, "dead: "+token, time.Now())
			return client.GiveUp(errors.New(token))
		case end == endsCancelled:
			s.history.AddChildEnd(parent, index, string(client.Cancelled), time.Now())
			err = s.api.Cancel(ctx, queue, client.ByID(d.MessageID))
		case end == endsMoved && queue == partsQueue:
			_, err = s.api.Return(ctx, queue, client.ByID(d.MessageID), client.ReturnOptions{Queue: movedPartsQueue})
		case end != endsLate || d.ReceiveCount() > 1:
			s.history.AddChildEnd(parent, index, strconv.Quote(token), time.Now())
			d.SetResult(strconv.Quote(token))
			return nil
		}
		return client.RetryAfter(0, errors.Join(errPlanned, err)) // without effect after a cancel or a move
	}
}
