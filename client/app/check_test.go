package app_test

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func testCheck(s scene) {
	var steps atomic.Int64
	count := func(context.Context) error { steps.Add(1); return nil }
	version := func(change string) (*app.App, *app.Job[string, app.None]) {
		a := s.app("check")
		mail := app.Define[string, string](a, "mail")
		order := app.Define[string, app.None](a, "order")
		return a, order.Handle(func(ctx context.Context, d client.Delivery, kind string) (_ app.None, err error) {
			step, call, names := "charge", "mail", []string{"yes", "no"}
			var options []client.StepOption
			switch change {
			case "order of names":
				names = []string{"no", "yes"}
			case "names":
				names = names[:1]
			case "step":
				step = "pay"
			case "call":
				call = "letter"
			case "options":
				options = append(options, mail.OnRollback("sorry"))
			case "no wait":
				return nil, nil
			case "send":
				_, err = mail.Send(ctx, "hello")
			case "schedule":
				err = mail.ScheduleFor(ctx, "ada", "@daily", "hello")
			case "own context":
				_, err = mail.Send(context.Background(), "hello")
			case "own client":
				_, err = s.Client.Send(ctx, mail.Queue(), client.Message{Body: "1"})
			case "purge":
				_, err = s.Client.PurgeQueue(ctx, mail.Queue())
			}
			if err == nil {
				err = d.Do(ctx, step, count, options...)
			}
			if err == nil && kind == "rare" {
				_, err = mail.Call(ctx, d, call, "hello")
			} else if err == nil {
				_, _, err = client.WaitAny[any](ctx, d, names, time.Hour)
			}
			return nil, err
		})
	}
	a, order := version("")
	equal(s, must(a.Check(s.ctx)), 0)
	says(s, errorOf(s.Client.Queue(s.ctx, "check.order")), client.CodeQueueNotFound)
	must(order.SendBatch(s.ctx, []string{"usual", "usual", "usual", "rare"}))
	equal(s, s.drain(a, "order"), nil)
	equal(s, must(a.Check(s.ctx)), 4)
	for change, want := range map[string]string{
		"order of names": "<nil>", "send": "<nil>", "schedule": "<nil>", "no wait": "finishes it",
		"names": `the new code waits for signal ["yes"]`, "call": `the new code waits for call ["letter"]`,
		"step": `step "pay" is not saved`, "options": `gives "charge" OnRollback to check.mail`,
		"own context": "writes nothing", "own client": "writes nothing", "purge": "writes nothing",
	} {
		a, _ := version(change)
		checked, err := a.Check(s.ctx, app.CheckOptions{Sample: 2})
		equal(s, checked, 2)
		says(s, err, want)
	}
	equal(s, steps.Load(), 4)
	equal(s, s.queue("check.mail").MessageCount, 1)
}

func testCheckOfASaga(s scene) {
	a, payload := s.app("saga"), "old"
	nothing := func(context.Context) error { return nil }
	refund := app.Define[string, string](a, "refund")
	order := app.Define[string, app.None](a, "order")
	order.Handle(func(ctx context.Context, d client.Delivery, kind string) (app.None, error) {
		err := d.Do(ctx, "charge", nothing, refund.OnRollback(payload))
		if kind != "held" {
			err = errors.Join(err, d.Do(ctx, "ship", nothing, client.Commit()))
		}
		if kind == "dead" {
			return nil, client.GiveUp(errors.New("lost"))
		}
		return nil, errors.Join(err, d.Wait(ctx, "review", time.Hour))
	})
	log := captureLog(s.T)
	must(order.SendBatch(s.ctx, []string{"held", "committed", "dead"}))
	equal(s, s.drain(a, "order"), nil)
	equal(s, must(a.Check(s.ctx)), 2)
	says(s, errors.New(log.String()), "queue=saga.order jobs=1")
	payload = "new"
	says(s, errorOf(a.Check(s.ctx)), `the payload "new", and the job has saved "old"`)
	says(s, errorOf(s.app("saga").Check(s.ctx)), "saga.order: jobs wait in this queue")
}
