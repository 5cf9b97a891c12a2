package client_test

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

// The publisher knows only the topic. Each subscriber gets its own copy.
func ExampleQueueSettings_topic() {
	ctx, c, done := connect("orders.paid", client.QueueSettings{Topic: true})
	defer done()
	subscribers := []string{"paid.invoices", "paid.shipping"}
	for _, queue := range subscribers {
		checked(c.EnsureQueue(ctx, queue, client.QueueSettings{Topics: []string{"orders.paid"}}))
	}
	checked(c.Send(ctx, "orders.paid", client.Message{Body: "order 17"}))

	for _, queue := range subscribers {
		check(c.Work(ctx, queue, client.WorkerOptions{UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
			fmt.Println(queue, "got", d.Body, "from", d.Topic)
			return nil
		}))
	}
	// Output:
	// paid.invoices got order 17 from orders.paid
	// paid.shipping got order 17 from orders.paid
}

// Each process has a temporary queue of its own, which is deleted a minute after the process has ended.
func ExampleQueueSettings_temporary() {
	ctx, c, done := connect("prices", client.QueueSettings{Topic: true})
	defer done()
	const own = "prices.web-1"
	checked(c.EnsureQueue(ctx, own, client.QueueSettings{Topics: []string{"prices"}, DeleteWhenIdle: 60}))
	checked(c.Send(ctx, "prices", client.Message{Body: "product 17"}))

	for _, d := range checked(c.Receive(ctx, own, client.ReceiveOptions{})) {
		fmt.Println("clear", d.Topic, "of", d.Body)
	}
	fmt.Printf("%+v\n", checked(c.Queue(ctx, "prices")).Subscribers)
	// Output:
	// clear prices of product 17
	// [{Queue:prices.web-1 Blocking:false Temporary:true}]
}
