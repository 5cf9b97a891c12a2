package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const (
	stepTimeout = 100 * time.Millisecond
	longSleep   = 24 * time.Hour
	loopTurns   = 200 // end a loop that nobody stops
	slowBooking = "slow"
)

func answers() []string { return []string{atAnswer, "refusal"} }

func (l *Load) sagaBody(plan string, turn int) string {
	return fmt.Sprint(l.secret, " ", plan, " ", turn)
}

func sagaHandlers(s *stepWorker) []client.Handler {
	return []client.Handler{
		{Queue: sagasQueue, Job: s.runSaga},
		{Queue: bookingsQueue, Job: s.runBooking},
		{Queue: inboxesQueue, Job: s.runInbox},
	}
}

// sagaRun is one run of a saga.
type sagaRun struct {
	*stepWorker
	job  client.Delivery
	plan string
	turn int
}

// runSaga sleeps once more after a stop. So a replay must find the stop again, and a stop that
// wrongly stays pending has another wait to end.
func (s *stepWorker) runSaga(ctx context.Context, d client.Delivery) error {
	s.endIfKilled()
	words := strings.Fields(d.Body)
	turn, err := strconv.Atoi(words[2])
	if err != nil {
		return err
	}
	r := sagaRun{s, d, words[1], turn}
	err = r.runTurn(ctx)
	if isStop(err) {
		if err := r.sleep(ctx, "undo"); err != nil && !isStop(err) {
			return err
		}
	} else if err != nil {
		return err
	}
	s.history.AddSagaEnd(d.MessageID)
	if rand.IntN(2) == 0 {
		return nil
	}
	return err // a stop cancels the job
}

func isStop(err error) bool {
	_, ok := errors.AsType[*client.StoppedError](err)
	return ok
}

func (r sagaRun) runTurn(ctx context.Context) error {
	parts := []func(context.Context) error{r.ask, r.awaitAnswer, r.book, r.pause}
	switch {
	case r.plan == atRestart && r.turn < loopTurns:
		parts = append(parts[:1], r.restart)
	case r.plan == nowhere:
		parts = append(parts, r.dieOnce)
	case r.turn == 0:
		parts = append(parts, r.restart)
	}
	for _, part := range parts {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}

// ask sends two messages in a step, which then can time out or lose its worker.
func (r sagaRun) ask(ctx context.Context) error {
	value, err := client.Step(ctx, r.job, "ask", func(ctx context.Context) (string, error) {
		try := history.StepTry{Turn: r.turn, Value: r.token(), Sends: []string{r.token(), r.token()}}
		for _, body := range try.Sends {
			r.job.Send(outboxQueue, client.Message{Body: body})
		}
		var err error
		if r.turn%2 == 0 && r.job.ReceiveCount() == 1 {
			<-ctx.Done()
			err = client.RetryAfter(0, errPlanned)
			try.TimedOut = errors.Is(context.Cause(ctx), client.ErrStepTimeout)
		}
		r.history.AddStepTry(r.job.MessageID, try)
		r.mayDie()
		return try.Value, err
	}, client.Timeout(stepTimeout))
	if err == nil {
		r.history.AddStepSave(r.job.MessageID, history.StepSave{At: time.Now(), Turn: r.turn, Value: value})
	}
	return err
}

// record runs a wait and records its outcome. A timeout or a failed child is no error.
func (r sagaRun) record(kind client.StepKind, name string, wait func() (string, error)) error {
	w := history.Wait{Start: time.Now(), Turn: r.turn, Kind: kind, Name: name}
	value, err := wait()
	stop, isStopped := errors.AsType[*client.StoppedError](err)
	child, isChild := errors.AsType[*client.ChildFailedError](err)
	switch {
	case err == nil:
		w.Outcome = value
	case isStopped:
		w.Outcome, w.Stopped = stop.Reason, true
	case isChild && child.Reason != "timeout":
		r.history.AddFinding(history.Unexpected, "the saga "+r.job.MessageID+": "+err.Error())
		w.Outcome, err = child.Reason, nil
	case client.IsFailure(err):
		w.Outcome, err = history.TimedOut, nil
	}
	r.history.AddWait(r.job.MessageID, w)
	if err != nil {
		r.mayDie()
	}
	return err
}

func (r sagaRun) awaitAnswer(ctx context.Context) error {
	timeout := history.WaitTime
	if r.plan == atAnswer || r.plan == nowhere || r.plan == atBooking { // no stop ends the first call after a timeout
		timeout = client.Forever
	}
	return r.record(client.KindSignal, atAnswer, func() (string, error) {
		name, value, err := client.WaitAny[string](ctx, r.job, answers(), timeout)
		return name + " " + value, err
	})
}

func (r sagaRun) book(ctx context.Context) error {
	child, timeout := client.Message{Body: r.secret}, history.WaitTime
	if r.plan == atBooking || r.plan == nowhere {
		child.Body += " " + slowBooking
	}
	if r.plan == atBooking {
		timeout = client.Forever
	}
	return r.record(client.KindCall, atBooking, func() (string, error) {
		return client.CallWithin[string](ctx, r.job, atBooking, bookingsQueue, child, timeout)
	})
}

func (r sagaRun) pause(ctx context.Context) error { return r.sleep(ctx, atPause) }

func (r sagaRun) sleep(ctx context.Context, name string) error {
	delay := history.WaitTime
	if r.plan == name {
		delay = longSleep
	}
	return r.record(client.KindSleep, name, func() (string, error) {
		return "over", r.job.Wait(ctx, name, delay)
	})
}

func (r sagaRun) restart(ctx context.Context) error {
	return r.record(client.KindRestart, atRestart, func() (string, error) {
		return "", r.job.Restart(ctx, r.sagaBody(r.plan, r.turn+1))
	})
}

// dieOnce comes after all waits, so that a retry that arrives late cannot end one of them.
func (r sagaRun) dieOnce(ctx context.Context) error {
	return r.job.Do(ctx, "confirm", func(context.Context) error {
		if slices.ContainsFunc(r.job.Steps, func(e client.StepEntry) bool { return e.Voided != nil }) {
			return nil
		}
		return client.GiveUp(errPlanned)
	})
}

// runBooking is the child of a saga. Only the stop or the timeout of its call ends a slow one.
func (s *stepWorker) runBooking(ctx context.Context, d client.Delivery) error {
	s.mayDie()
	if strings.HasSuffix(d.Body, slowBooking) {
		return d.Wait(ctx, slowBooking, longSleep)
	}
	d.SetResult(strconv.Quote(s.token()))
	return nil
}
