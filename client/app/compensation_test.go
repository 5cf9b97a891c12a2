package app_test

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

type paymentKey string

func (k paymentKey) Validate() error {
	if k == "" {
		return errors.New("no key")
	}
	return nil
}

func testCompensation(s scene) {
	a := s.app("undo")
	once := app.Options[paymentKey]{Key: func(k paymentKey) string { return string(k) }, IfExists: client.IfExistsOnce}
	pay := app.Define[paymentKey, paymentKey](a, "pay", once).Handle(echo)
	refund := app.Define[paymentKey, app.None](a, "refund", once)
	order := app.Define[string, app.None](a, "order")
	order.Handle(func(ctx context.Context, d client.Delivery, key string) (app.None, error) {
		if _, err := pay.With(refund.OnRollback(paymentKey(key))).Call(ctx, d, "pay", "k"); err != nil {
			return nil, err
		}
		return nil, d.Wait(ctx, "approval", time.Hour)
	})
	refs := must(order.SendBatch(s.ctx, []string{"stopped", "cancelled", ""}))
	for _, only := range []string{"order", "pay", "order"} {
		equal(s, s.drain(a, only), nil)
		must(a.Check(s.ctx))
	}
	changed := s.app("undo")
	app.Define[string, app.None](changed, "order").Handle(func(ctx context.Context, d client.Delivery, _ string) (app.None, error) {
		return nil, errors.Join(errorOf(pay.Call(ctx, d, "pay", "k")), d.Wait(ctx, "approval", time.Hour))
	})
	says(s, errorOf(changed.Check(s.ctx)), "has saved OnRollback to undo.refund")

	equal(s, refs[0].Stop(s.ctx, "customer"), nil)
	says(s, errorOf(refs[0].Result(s.ctx)), "rolled back: customer")
	says(s, refs[1].Cancel(s.ctx), client.CodeCompensationsHeld)
	equal(s, refs[1].CancelWith(s.ctx, client.CancelOptions{Force: true}), nil)
	says(s, errorOf(refs[2].Result(s.ctx)), "invalid_step", "no key")
	equal(s, must(refs[2].Status(s.ctx)).StepCount, 0)
	refunds := must(s.Client.Receive(s.ctx, refund.Queue(), client.ReceiveOptions{Max: 10}))
	equal(s, len(refunds), 1)
	equal(s, refunds[0].Body, `"stopped"`)
}
