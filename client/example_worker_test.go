package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Of many changes, only the newest one is indexed.
func ExampleIfExists() {
	ctx, c, done := connect("index", client.QueueSettings{})
	defer done()
	for _, version := range []string{"version 1", "version 2", "version 3"} {
		checked(c.Send(ctx, "index", client.Message{Body: version, Key: "product-17", IfExists: client.IfExistsUpdate}))
	}

	check(c.Work(ctx, "index", client.WorkerOptions{UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
		fmt.Println(d.Body)
		return nil
	}))
	// Output: version 3
}

func ExampleClient_Find() {
	ctx, c, done := connect("parcels", client.QueueSettings{})
	defer done()
	checked(c.Send(ctx, "parcels", client.Message{Body: "ship", Key: "parcel-4711", Delay: time.Hour}))

	for job, err := range c.Find(ctx, client.ByKey("parcel-4711")) {
		check(err)
		fmt.Println(job.State, "in", job.Queue)
	}
	// Output: delayed in parcels
}

// Two queues share four slots. UntilEmpty also waits for the follow-up job.
func ExampleClient_WorkQueues() {
	ctx, c, done := connect("charges", client.QueueSettings{})
	defer done()
	checked(c.EnsureQueue(ctx, "receipts", client.QueueSettings{MaxPerPeriod: 100, RatePeriod: 60}))
	checked(c.Send(ctx, "charges", client.Message{Body: "order 17"}))

	check(c.WorkQueues(ctx, client.WorkerOptions{Concurrency: 4, UntilEmpty: true},
		client.Handler{Queue: "charges", Job: func(ctx context.Context, d client.Delivery) error {
			fmt.Println("charge", d.Body)
			d.Send("receipts", client.Message{Body: d.Body})
			return nil
		}},
		client.Handler{Queue: "receipts", Concurrency: 1, Job: func(ctx context.Context, d client.Delivery) error {
			fmt.Println("receipt for", d.Body)
			return nil
		}},
	))
	// Output:
	// charge order 17
	// receipt for order 17
}

func ExampleMiddleware() {
	ctx, c, done := connect("dunning", client.QueueSettings{MaxAttempts: 1})
	defer done()
	checked(c.Send(ctx, "dunning", client.Message{Body: "order 17"}))

	report := func(ctx context.Context, queue string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		err := next(ctx, d)
		if err != nil {
			fmt.Printf("%s in %s: %v\n", d.Body, queue, err)
		}
		return err
	}
	check(c.Work(ctx, "dunning", client.WorkerOptions{Middleware: report, UntilEmpty: true}, func(context.Context, client.Delivery) error {
		return errors.New("no address")
	}))
	// Output: order 17 in dunning: no address
}

// A job in a dead-letter queue knows where and why it died.
func ExampleDelivery_DiedIn() {
	ctx, c, done := connect("refunds", client.QueueSettings{MaxAttempts: 5, FreshAttempts: true})
	defer done()
	checked(c.CreateQueue(ctx, "deliveries", client.QueueSettings{MaxAttempts: 1, DeadLetterQueue: "refunds"}))
	checked(c.Send(ctx, "deliveries", client.Message{Body: "order 17"}))

	check(c.WorkQueues(ctx, client.WorkerOptions{UntilEmpty: true},
		client.Handler{Queue: "deliveries", Job: func(ctx context.Context, d client.Delivery) error {
			fmt.Println("last attempt:", d.LastAttempt)
			return errors.New("out of stock")
		}},
		client.Handler{Queue: "refunds", Job: func(ctx context.Context, d client.Delivery) error {
			fmt.Printf("refund %s, which died in %s: %s\n", d.Body, d.DiedIn(), d.Failures[0].Error)
			return nil
		}},
	))
	// Output:
	// last attempt: true
	// refund order 17, which died in deliveries: out of stock
}

// A second run of a job that fans out sends nothing twice.
func ExampleClient_FillSet() {
	ctx, c, done := connect("previews", client.QueueSettings{})
	defer done()

	for range 2 {
		set := checked(c.FillSet(ctx, "album-17", client.SetSettings{Queue: "previews"}, func() error {
			for _, photo := range []string{"a.jpg", "b.jpg"} {
				if _, err := c.Send(ctx, "previews", client.Message{Body: photo, Set: "album-17", Key: "album-17/" + photo}); err != nil {
					return err
				}
			}
			return nil
		}))
		fmt.Println(set.Status, "with", set.Total, "members")
	}
	// Output:
	// sealed with 2 members
	// sealed with 2 members
}
