package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// A job with steps runs again from its first line after a wait, but its saved steps do not.
func ExampleStep() {
	ctx, c, done := connect("purchases", client.QueueSettings{})
	defer done()
	fulfil := func(ctx context.Context, d client.Delivery) error {
		fmt.Println("a run begins")
		payment, err := client.Step(ctx, d, "charge", func(context.Context) (int, error) {
			fmt.Println("charging", d.Body)
			return 4711, nil
		})
		if err != nil {
			return err
		}
		by, err := client.WaitFor[string](ctx, d, "approval", 72*time.Hour)
		if err != nil {
			return err // also while the job waits
		}
		return d.Do(ctx, "ship", func(context.Context) error {
			fmt.Println("shipping: payment", payment, "is approved by", by)
			return nil
		})
	}

	checked(c.Send(ctx, "purchases", client.Message{Body: "order 17", Key: "order-17"}))
	check(c.Work(ctx, "purchases", client.WorkerOptions{UntilEmpty: true}, fulfil))
	fmt.Println("waiting for", checked(c.PeekOne(ctx, "purchases", client.ByKey("order-17"))).Waiting.Name)
	checked(c.Signal(ctx, "purchases", client.ByKey("order-17"), "approval", `"ada"`))
	check(c.Work(ctx, "purchases", client.WorkerOptions{UntilEmpty: true}, fulfil))
	// Output:
	// a run begins
	// charging order 17
	// waiting for approval
	// a run begins
	// shipping: payment 4711 is approved by ada
}

// After the last attempt of a step, a job can undo its earlier steps.
func ExampleIsFailure() {
	ctx, c, done := connect("trips", client.QueueSettings{RetryDelay: -1})
	defer done()
	book := func(what string, err error) func(context.Context) error {
		return func(context.Context) error { fmt.Println(what); return err }
	}

	checked(c.Send(ctx, "trips", client.Message{Body: "Oslo"}))
	check(c.Work(ctx, "trips", client.WorkerOptions{UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
		if err := d.Do(ctx, "flight", book("book the flight", nil)); err != nil {
			return err
		}
		err := d.Do(ctx, "hotel", book("book the hotel", errors.New("no room")), client.Attempts(2))
		if client.IsFailure(err) {
			return d.Do(ctx, "undo-flight", book("cancel the flight", nil))
		}
		return err
	}))
	// Output:
	// book the flight
	// book the hotel
	// book the hotel
	// cancel the flight
}

// A job frees its worker while its children run, so one slot is enough for all of them.
func ExampleCallMany() {
	ctx, c, done := connect("books", client.QueueSettings{})
	defer done()
	checked(c.CreateQueue(ctx, "chapters", client.QueueSettings{MaxAttempts: 3}))
	countBook := func(ctx context.Context, d client.Delivery) error {
		chapters := []client.Message{checked(client.JSONMessage("Call me")), checked(client.JSONMessage("Ishmael."))}
		lengths, err := client.CallMany[int](ctx, d, "lengths", "chapters", chapters)
		if err == nil {
			fmt.Println(lengths)
		}
		return err
	}
	countChapter := client.JSONJob(func(_ context.Context, _ client.Delivery, text string) (int, error) { return len(text), nil })

	checked(c.Send(ctx, "books", client.Message{Body: "Moby-Dick"}))
	check(c.WorkQueues(ctx, client.WorkerOptions{Concurrency: 1, UntilEmpty: true},
		client.Handler{Queue: "books", Job: countBook}, client.Handler{Queue: "chapters", Job: countChapter}))
	// Output: [7 8]
}
