package main

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func useRelease() {
	for _, protocol := range []client.Protocol{client.OnlyHTTP, client.OnlyStream} {
		name := fmt.Sprint("shop", int(protocol))
		key := get(admin.CreateAPIKeyWith(ctx, name, client.APIKeySettings{Can: []string{"manage *"}}))
		c := connect(client.Config{APIKey: key.Key, Protocol: protocol})
		useRollback(c, name)
		usePause(c, name+"-calls")
		c.Close()
	}
}

// useRollback ships one order and stops another one, which a batch handler refunds.
func useRollback(c *client.Client, name string) {
	shop := app.New(name)
	shop.Use(c)
	var refunded []string
	refundAll := func(_ context.Context, jobs []app.BatchJob[string]) ([]app.BatchResult[int], error) {
		for _, job := range jobs {
			refunded = append(refunded, job.Payload)
		}
		return make([]app.BatchResult[int], len(jobs)), nil
	}
	refund := app.Define[string, int](shop, "refund")
	refund.HandleBatch(app.Batch{Size: 10, Wait: 100 * time.Millisecond}, refundAll)
	checkout := app.Define[string, string](shop, "checkout")
	checkout.Handle(func(ctx context.Context, d client.Delivery, item string) (string, error) {
		succeed := func(context.Context) error { return nil }
		if err := d.Do(ctx, "charge", succeed, refund.OnRollback(item)); err != nil {
			return "", err
		}
		if _, err := client.WaitFor[string](ctx, d, "approval", time.Hour); err != nil {
			return "", err
		}
		return d.TurnID(), d.Do(ctx, "ship", succeed, client.Commit())
	})

	get(shop.Sync(ctx))
	lamp, chair := get(checkout.Send(ctx, "lamp")), get(checkout.Send(ctx, "chair"))
	check(shop.Work(ctx, app.WorkOptions{UntilEmpty: true}))
	check(lamp.Stop(ctx, "customer"))
	check(chair.Signal(ctx, "approval", "ada"))
	check(shop.Work(ctx, app.WorkOptions{UntilEmpty: true}))
	equal(get(chair.Result(ctx)), chair.ID)
	equal(refunded, []string{"lamp"})
}

func usePause(c *client.Client, queue string) {
	get(c.EnsureQueue(ctx, queue, client.QueueSettings{}))
	calls := 0
	limited := func(context.Context, client.Delivery) error {
		calls++
		return client.PauseGroup(time.Hour, nil)
	}
	for _, group := range []string{"ada", "bob"} {
		get(c.Send(ctx, queue, client.Message{Body: "call", Group: group}))
		check(c.Work(ctx, queue, client.WorkerOptions{UntilEmpty: true}, limited))
	}
	equal(calls, 2)
	equal(get(c.Queue(ctx, queue)).PausedGroups, 2)
}
