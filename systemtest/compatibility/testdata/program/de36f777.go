package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

var untilEmpty = client.WorkerOptions{UntilEmpty: true}

func useRelease() {
	for _, protocol := range []client.Protocol{client.OnlyHTTP, client.OnlyStream} {
		prefix := fmt.Sprint("shop", int(protocol))
		key := get(admin.CreateAPIKeyWith(ctx, prefix, client.APIKeySettings{Can: []string{"manage *"}}))
		c := connect(client.Config{APIKey: key.Key, Protocol: protocol})
		useWorkflow(c, prefix+".orders", prefix+".prices")
		useTopic(c, prefix+".paid", prefix+".invoices")
		useReplacement(c, prefix+".index")
		c.Close()
	}
}

// useWorkflow runs a job with a step, children, a signal and a step that fails.
func useWorkflow(c *client.Client, orders, prices string) {
	get(c.EnsureQueue(ctx, orders, client.QueueSettings{KeepFinished: 600, MaxAttempts: 1}))
	get(c.EnsureQueue(ctx, prices, client.QueueSettings{MaxAttempts: 1}))
	charges := 0
	fulfil := func(ctx context.Context, d client.Delivery) error {
		payment, err := client.Step(ctx, d, "charge", func(context.Context) (int, error) {
			charges++
			return 17, nil
		})
		if err != nil {
			return err
		}
		items := []client.Message{{Body: `"lamp"`}, {Body: `"chair"`}}
		amounts, err := client.CallMany[int](ctx, d, "prices", prices, items)
		if err != nil {
			return err
		}
		approver, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
		if err != nil {
			return err
		}
		ship := func(context.Context) error { return errors.New("sold out") }
		if err := d.Do(ctx, "ship", ship, client.Attempts(1)); !client.IsFailure(err) {
			return err
		}
		d.SetResult(fmt.Sprintf("refund %d %v %s", payment, amounts, approver))
		return nil
	}
	price := client.JSONJob(func(_ context.Context, _ client.Delivery, item string) (int, error) {
		return len(item), nil
	})
	handlers := []client.Handler{{Queue: orders, Job: fulfil}, {Queue: prices, Job: price}}

	order := client.ByID(get(c.Send(ctx, orders, client.Message{Body: "order"})).MessageID)
	check(c.WorkQueues(ctx, untilEmpty, handlers...))
	equal(get(c.PeekOne(ctx, orders, order)).Waiting.Name, "approval")
	get(c.Signal(ctx, orders, order, "approval", `"ada"`))
	check(c.WorkQueues(ctx, untilEmpty, handlers...))
	equal(get(c.PeekOne(ctx, orders, order)).Result, "refund 17 [4 5] ada")
	equal(charges, 1)
}

func useTopic(c *client.Client, topic, queue string) {
	get(c.EnsureQueue(ctx, topic, client.QueueSettings{Topic: true}))
	get(c.EnsureQueue(ctx, queue, client.QueueSettings{Topics: []string{topic}, DeleteWhenIdle: 600}))
	get(c.Send(ctx, topic, client.Message{Body: "order"}))
	d := get(c.Receive(ctx, queue, client.ReceiveOptions{}))[0]
	equal([]string{d.Body, d.Topic}, []string{"order", topic})
	equal(get(c.Queue(ctx, topic)).Subscribers[0].Temporary, true)
}

func useReplacement(c *client.Client, queue string) {
	get(c.EnsureQueue(ctx, queue, client.QueueSettings{}))
	for _, body := range []string{"old", "new"} {
		get(c.Send(ctx, queue, client.Message{Body: body, Key: "k", IfExists: client.IfExistsReplace}))
	}
	jobs := get(c.Receive(ctx, queue, client.ReceiveOptions{Max: 10}))
	equal(len(jobs), 1)
	equal(jobs[0].Body, "new")
}
