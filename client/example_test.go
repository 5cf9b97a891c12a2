package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// A worker with four jobs at a time. It stops when ctx ends, and lets its jobs finish.
func ExampleClient_Work() {
	url, apiKey, stopNode := startNode() // a program gives the URLs of all its nodes
	defer stopNode()
	c, err := client.New(client.Config{URLs: []string{url}, APIKey: apiKey})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	if _, err := c.Send(ctx, "orders", client.Message{Body: "order 4711"}); err != nil {
		log.Fatal(err)
	}

	o := client.WorkerOptions{Concurrency: 4, OnError: func(err error) { log.Print(err) }}
	err = c.Work(ctx, "orders", o, func(ctx context.Context, d client.Delivery) error {
		fmt.Println("working on", d.Body)
		stop()     // this example has only one job
		return nil // deletes the message; after an error it is received again
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: working on order 4711
}

// With an idempotency key of its own, a program can safely repeat the send, even after a crash.
func ExampleClient_Send() {
	url, apiKey, stopNode := startNode() // a program gives the URLs of all its nodes
	defer stopNode()
	c, err := client.New(client.Config{URLs: []string{url}, APIKey: apiKey})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	m := client.Message{Body: "hello", Delay: time.Minute}
	for _, key := range []string{"order-4711", "order-4711", "order-4712"} {
		sent, err := c.Send(context.Background(), "orders", m, client.IdempotencyKey(key))
		switch {
		case err == nil:
			fmt.Println(key, "is message", sent.MessageID)
		case client.OutcomeOf(err) == client.NotApplied:
			fmt.Println("not sent:", err)
		default:
			fmt.Println("maybe sent; it is safe to send it again with this key within ten minutes:", err)
		}
	}
	// Output:
	// order-4711 is message 00000000-0000-0000-0000-000000000001
	// order-4711 is message 00000000-0000-0000-0000-000000000001
	// order-4712 is message 00000000-0000-0000-0000-000000000002
}

// A job with typed input and output. The producer keeps the job, and waits for its result.
func ExampleJSONResult() {
	url, apiKey, stopNode := startNode() // a program gives the URLs of all its nodes
	defer stopNode()
	c, err := client.New(client.Config{URLs: []string{url}, APIKey: apiKey})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()

	type order struct{ Items, Price int }
	total := client.JSONJob(func(ctx context.Context, d client.Delivery, o order) (int, error) { return o.Items * o.Price, nil })
	go c.Work(ctx, "orders", client.WorkerOptions{}, total) // usually in another program

	m, err := client.JSONMessage(order{Items: 3, Price: 14})
	if err != nil {
		log.Fatal(err)
	}
	m.Keep = time.Hour
	sent, err := c.Send(ctx, "orders", m)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(client.JSONResult[int](ctx, c, "orders", client.ByID(sent.MessageID)))
	// Output: 42 <nil>
}

// A set sends its message after its last member.
func ExampleClient_CreateSet() {
	url, apiKey, stopNode := startNode() // a program gives the URLs of all its nodes
	defer stopNode()
	c, err := client.New(client.Config{URLs: []string{url}, APIKey: apiKey})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()

	if _, err := c.CreateSet(ctx, "import-17", client.SetSettings{Queue: "orders", Message: &client.Message{Body: "report"}}); err != nil {
		log.Fatal(err)
	}
	for _, order := range []string{"4711", "4712", "4713"} {
		if _, err := c.Send(ctx, "orders", client.Message{Body: order, Set: "import-17"}); err != nil {
			log.Fatal(err)
		}
	}
	if _, err := c.SealSet(ctx, "import-17"); err != nil {
		log.Fatal(err)
	}

	err = c.Work(ctx, "orders", client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		if counts, ok := d.SetCounts(); ok {
			fmt.Printf("%s: %d of %d jobs are done\n", d.Body, counts.Done, counts.Total)
			stop()
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: report: 3 of 3 jobs are done
}
