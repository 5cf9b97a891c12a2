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
