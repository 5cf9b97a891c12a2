package load

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// raceSpread is how far apart two racing requests begin at most. It is about the time of a write, so either can win.
const raceSpread = 20 * time.Millisecond

// raceOperators lets an operator's action race against a worker or another operator (I44).
func (w *worker) raceOperators(ctx context.Context) {
	s := w.newScenario(ctx, "raced-")
	races := []func(){s.raceRemoval, s.raceEdits, s.raceRetry, s.raceResend}
	s.withQueue(client.QueueSettings{}, func() {
		s.do(s.send(client.Message{Body: "first", Key: "k"}))
		races[w.random.IntN(len(races))]()
	})
}

// peekJob returns the job of a race.
func (s *scenario) peekJob() (job client.Peeked) {
	s.do(func(ctx context.Context, api *client.Client) (err error) {
		job, err = api.PeekOne(ctx, s.name, client.ByKey("k"))
		return err
	})
	return job
}

// race sends two requests at about the same time through two random nodes, and reports which have succeeded.
// The job may have moved on for one of them. Any other error stops the scenario.
func (s *scenario) race(first, second call) (succeeded [2]bool) {
	var isRefused [2]bool
	s.do(func(ctx context.Context, _ *client.Client) error {
		var both sync.WaitGroup
		var errs [2]error
		for i, c := range [...]call{first, second} {
			api, pause := s.w.oneNode[s.w.random.IntN(len(s.w.oneNode))], s.w.upTo(raceSpread)
			both.Go(func() {
				nodes.Pause(ctx, pause)
				err := c(ctx, api)
				succeeded[i], isRefused[i] = err == nil, hasCode(err, client.CodeJobChanged) || hasCode(err, client.CodeWrongState) || hasCode(err, client.CodeKeyTaken)
				errs[i] = ignoreIf(isRefused[i], err)
			})
		}
		both.Wait()
		return cmp.Or(errs[0], errs[1])
	})
	if !s.stopped && isRefused != [2]bool{} {
		s.w.history.AddLostRace()
	}
	return succeeded
}

// receiveInto returns a request that leases the job if it is ready.
func (s *scenario) receiveInto(jobs *[]client.Delivery) call {
	return func(ctx context.Context, api *client.Client) (err error) {
		*jobs, err = api.Receive(ctx, s.name, client.ReceiveOptions{Max: 1})
		return err
	}
}

// raceRemoval lets an operator delete, delay or give up the ready job that a worker is about to take. Only one can win.
func (s *scenario) raceRemoval() {
	seen, action := client.ByKey("k").IfVersion(s.peekJob().Version), s.w.random.IntN(3)
	var taken []client.Delivery
	succeeded := s.race(s.receiveInto(&taken), func(ctx context.Context, api *client.Client) (err error) {
		switch action {
		case 0:
			err = api.Cancel(ctx, s.name, seen)
		case 1:
			_, err = api.Return(ctx, s.name, seen, client.ReturnOptions{Delay: new(time.Hour)})
		default:
			_, err = api.Return(ctx, s.name, seen, client.ReturnOptions{Dead: true})
		}
		return err
	})
	if len(taken) > 0 && succeeded[1] {
		s.expect(fmt.Sprint("a job for the worker, and success for action ", action), "one winner", history.StaleAction)
	}
}

// raceEdits lets two operators correct the job that they have both seen. No confirmed correction may get lost.
func (s *scenario) raceEdits() {
	seen, bodies := client.ByKey("k").IfVersion(s.peekJob().Version), [...]string{"left", "right"}
	edit := func(body string) call {
		return func(ctx context.Context, api *client.Client) error {
			_, err := api.Edit(ctx, s.name, seen, body, nil, client.ReturnOptions{})
			return err
		}
	}
	succeeded := s.race(edit(bodies[0]), edit(bodies[1]))
	stored := s.peekJob().Body
	for i, body := range bodies {
		if succeeded[i] {
			s.expect(stored, body, history.StaleAction)
		}
	}
}

// raceRetry lets two operators retry a job in its backoff, while a worker takes it as soon as it is ready.
// The second retry must not take the job from that worker.
func (s *scenario) raceRetry() {
	failed := s.take(s.name)
	s.expect(failed.Body, "first", history.Order)
	s.do(func(ctx context.Context, api *client.Client) error {
		_, err := api.Return(ctx, s.name, client.ByReceipt(failed.ReceiptHandle), client.ReturnOptions{Error: "torture: failure", Delay: new(time.Hour)})
		return err
	})
	retry := func(ctx context.Context, api *client.Client) error {
		_, err := api.Return(ctx, s.name, client.ByKey("k"), client.ReturnOptions{OnlyFailed: true})
		return err
	}
	var taken []client.Delivery
	s.do(retry)
	s.race(s.receiveInto(&taken), retry)
	if len(taken) > 0 {
		s.expect(string(s.peekJob().State), string(client.Leased), history.StaleAction)
	}
}

// raceResend lets an operator retry a dead job while a customer sends it again. Only one job may run.
func (s *scenario) raceResend() {
	s.do(func(ctx context.Context, api *client.Client) error { return api.Cancel(ctx, s.name, client.ByKey("k")) })
	order := client.Message{Body: "order", Key: "order", IfExists: client.IfExistsIgnore}
	s.do(s.send(order))
	dead := s.take(s.name)
	s.do(func(ctx context.Context, api *client.Client) error {
		_, err := api.Return(ctx, s.name, client.ByReceipt(dead.ReceiptHandle), client.ReturnOptions{Dead: true})
		return err
	})
	s.race(s.send(order), func(ctx context.Context, api *client.Client) error {
		_, err := api.Return(ctx, s.name, client.ByID(dead.MessageID), client.ReturnOptions{OnlyFailed: true})
		return err
	})
	s.do(func(ctx context.Context, api *client.Client) error {
		jobs, err := api.Receive(ctx, s.name, client.ReceiveOptions{Max: 3})
		if len(jobs) > 1 {
			s.expect("two orders", "one order", history.StaleAction)
		}
		return err
	})
}
