package main

import (
	"context"
	"errors"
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
		useApp(c, name)
		useCart(c, name+".carts")
		useQuota(c, name+".", name+".carts")
		c.Close()
	}
}

// useApp stops a workflow that has called a child, and lets it clean up.
func useApp(c *client.Client, name string) {
	shop := app.New(name)
	shop.Use(c)
	price := app.Define[string, int](shop, "price")
	price.Handle(func(_ context.Context, _ client.Delivery, item string) (int, error) {
		return len(item), nil
	})
	checkout := app.Define[string, string](shop, "checkout", app.Options[string]{
		Key: func(item string) string { return item }, IfExists: client.IfExistsOnce,
	})
	checkout.Handle(func(ctx context.Context, d client.Delivery, item string) (string, error) {
		amount, err := price.Call(ctx, d, "price", item, app.CallOptions{Timeout: time.Hour})
		if err != nil {
			return "", err
		}
		decision, _, err := client.WaitAny[string](ctx, d, []string{"approve", "reject"}, time.Hour)
		if stop, ok := errors.AsType[*client.StoppedError](err); ok {
			return client.Step(ctx, d, "refund", func(context.Context) (string, error) {
				return fmt.Sprintf("refund %d %s", amount, stop.Reason), nil
			}, client.Timeout(time.Minute))
		}
		return decision, err
	})

	get(shop.Sync(ctx))
	lamp, chair := get(checkout.Send(ctx, "lamp")), get(checkout.Send(ctx, "chair"))
	check(shop.Work(ctx, app.WorkOptions{UntilEmpty: true}))
	check(lamp.Stop(ctx, "customer"))
	check(chair.Signal(ctx, "reject", "ada"))
	check(shop.Work(ctx, app.WorkOptions{UntilEmpty: true}))
	equal(get(lamp.Result(ctx)), "refund 4 customer")
	equal(get(chair.Result(ctx)), "reject")
	equal(get(checkout.Send(ctx, "lamp")).Duplicate, true)
}

// useCart adds up sends that become signals, and restarts after each one.
func useCart(c *client.Client, queue string) {
	get(c.EnsureQueue(ctx, queue, client.QueueSettings{Workflow: true, KeepFinished: 600}))
	for _, amount := range []string{"1", "2", "4"} {
		get(c.Send(ctx, queue, client.Message{Body: amount, Key: "ada", IfExists: client.IfExistsSignal}))
	}
	add := client.JSONJob(func(ctx context.Context, d client.Delivery, sum int) (int, error) {
		if sum >= 7 {
			return sum, nil
		}
		amount, err := client.WaitFor[int](ctx, d, client.MessageSignal, time.Hour)
		if err != nil {
			return 0, err
		}
		return 0, client.JSONRestart(ctx, d, sum+amount)
	})
	check(c.Work(ctx, queue, client.WorkerOptions{UntilEmpty: true}, add))
	equal(get(c.PeekOne(ctx, queue, client.ByKey("ada").OrEnded())).Result, "7")
}

func useQuota(c *client.Client, prefix, queue string) {
	equal(get(admin.SetQuota(ctx, prefix, client.QuotaUpdate{Full: new(true)})).Objects, 3)
	equal(get(c.Quotas(ctx)).Quotas[0].Prefix, prefix)
	_, err := c.Send(ctx, queue, client.Message{Body: "1"})
	rejected(err, client.CodeQueueFull)
	check(admin.DeleteQuota(ctx, prefix))
	rejected(admin.DeleteQuota(ctx, prefix), client.CodeQuotaNotFound)
}
