package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// A producer and a worker. The other examples get such a client from connect, which also creates their queue.
// Their helpers check and checked end the program after an error.
func Example() {
	url, apiKey := exampleNode() // a program gives the URLs of all its nodes
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()

	c, err := client.New(client.Config{URLs: []string{url}, APIKey: apiKey, RetryTimeout: 10 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.EnsureQueue(ctx, "greetings", client.QueueSettings{MaxAttempts: 3}); err != nil {
		log.Fatal(err)
	}
	if _, err := c.Send(ctx, "greetings", client.Message{Body: "Ada"}); err != nil {
		log.Fatal(err)
	}
	// Without a Limit, Work runs until ctx ends.
	err = c.Work(ctx, "greetings", client.WorkerOptions{Limit: 1}, func(ctx context.Context, d client.Delivery) error {
		fmt.Println("Hello,", d.Body)
		return nil // deletes the message; after an error, the job runs again
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: Hello, Ada
}

// With an idempotency key of its own, a program can safely repeat the send, even after a crash.
func ExampleClient_Send() {
	ctx, c, done := connect("payments", client.QueueSettings{})
	defer done()

	for _, key := range []string{"order-4711", "order-4711", "order-4712"} {
		_, err := c.Send(ctx, "payments", client.Message{Body: "pay"}, client.IdempotencyKey(key))
		switch {
		case err == nil:
			fmt.Println(key, "is sent; messages:", checked(c.Queue(ctx, "payments")).MessageCount)
		case client.OutcomeOf(err) == client.NotApplied:
			fmt.Println("not sent:", err)
		default:
			fmt.Println("maybe sent; it is safe to send it again with this key within ten minutes:", err)
		}
	}
	// Output:
	// order-4711 is sent; messages: 1
	// order-4711 is sent; messages: 1
	// order-4712 is sent; messages: 2
}

// A batch can succeed in part. Its error then comes with the result of each message.
func ExampleClient_SendBatch() {
	ctx, c, done := connect("labels", client.QueueSettings{MaxLength: 2})
	defer done()

	labels := []client.Message{{Body: "parcel 1"}, {Body: "parcel 2"}, {Body: "parcel 3"}}
	results, err := c.SendBatch(ctx, "labels", labels)
	if results == nil {
		log.Fatal(err)
	}
	for i, result := range results {
		if e, failed := errors.AsType[*client.Error](result.Err); failed {
			fmt.Println(labels[i].Body, "has failed:", e.Code)
		} else {
			fmt.Println(labels[i].Body, "is stored")
		}
	}
	// Output:
	// parcel 1 is stored
	// parcel 2 is stored
	// parcel 3 has failed: queue_full
}

// A worker with four jobs at a time. It stops when ctx ends, and lets its jobs finish.
func ExampleClient_Work() {
	ctx, c, done := connect("shipments", client.QueueSettings{})
	defer done()
	checked(c.Send(ctx, "shipments", client.Message{Body: "order 4711"}))

	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	o := client.WorkerOptions{Concurrency: 4, TimeLimit: time.Minute, OnError: func(err error) { log.Print(err) }}
	check(c.Work(ctx, "shipments", o, func(ctx context.Context, d client.Delivery) error {
		fmt.Println("working on", d.Body)
		stop() // this example has only one job
		return nil
	}))
	// Output: working on order 4711
}

// While the key of a job is taken, another send with it stores nothing. The key also names the job.
func ExampleMessage_uniqueJobs() {
	// With -1, a key is taken until its job has ended. By default, it is taken for 5 minutes.
	ctx, c, done := connect("summaries", client.QueueSettings{DeduplicationWindow: -1})
	defer done()

	m := client.Message{Body: "all shops", Key: "daily-report"}
	first := checked(c.Send(ctx, "summaries", m))
	second := checked(c.Send(ctx, "summaries", m))
	fmt.Println("duplicate:", second.Duplicate, "same job:", second.MessageID == first.MessageID)

	check(c.Cancel(ctx, "summaries", client.ByKey("daily-report")))
	fmt.Println("duplicate after its end:", checked(c.Send(ctx, "summaries", m)).Duplicate)
	// Output:
	// duplicate: true same job: true
	// duplicate after its end: false
}
