package client_test

import (
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// A delayed job waits in the cluster, and needs no worker until its time has come.
func ExampleMessage_delay() {
	ctx, c, done := connect("reminders", client.QueueSettings{})
	defer done()

	for _, m := range []client.Message{
		{Body: "in three days", Delay: 72 * time.Hour},
		{Body: "next month", ReadyAt: time.Now().AddDate(0, 1, 0)},
		{Body: "yesterday", ReadyAt: time.Now().AddDate(0, 0, -1)},
	} {
		sent := checked(c.Send(ctx, "reminders", m))
		fmt.Printf("%s: %s\n", m.Body, checked(c.PeekOne(ctx, "reminders", client.ByID(sent.MessageID))).State)
	}
	// Output:
	// in three days: delayed
	// next month: delayed
	// yesterday: ready
}

// A schedule sends a job at planned times. Its key keeps two runs from overlapping.
func ExampleClient_CreateSchedule() {
	ctx, c, done := connect("reports", client.QueueSettings{DeduplicationWindow: -1})
	defer done()

	s := checked(c.CreateSchedule(ctx, "monthly-report", client.ScheduleSettings{
		Cron: "15 4 1 * *", TimeZone: "Asia/Tokyo", Queue: "reports", Message: client.Message{Body: "sales", Key: "monthly"},
	}))
	fmt.Println("next run at", s.Next.UTC().Format("15:04 MST"))

	checked(c.RunSchedule(ctx, "monthly-report")) // now, in addition to the planned times
	fmt.Println("second run skipped:", checked(c.RunSchedule(ctx, "monthly-report")).Duplicate)
	check(c.DeleteSchedule(ctx, "monthly-report"))
	// Output:
	// next run at 19:15 UTC
	// second run skipped: true
}

// Urgent jobs overtake the others.
func ExampleMessage_priority() {
	ctx, c, done := connect("mail", client.QueueSettings{})
	defer done()

	checked(c.Send(ctx, "mail", client.Message{Body: "newsletter", Priority: -1}))
	checked(c.Send(ctx, "mail", client.Message{Body: "receipt"}))
	checked(c.Send(ctx, "mail", client.Message{Body: "password reset", Priority: 5}))
	for _, d := range checked(c.Receive(ctx, "mail", client.ReceiveOptions{Max: 10})) {
		fmt.Println(d.Body)
	}
	// Output:
	// password reset
	// receipt
	// newsletter
}

// Groups share the workers, so a busy customer does not hold up the others.
func ExampleMessage_groups() {
	ctx, c, done := connect("webhooks", client.QueueSettings{})
	defer done()

	for _, shop := range []string{"large shop", "large shop", "large shop", "small shop"} {
		checked(c.Send(ctx, "webhooks", client.Message{Body: "event of the " + shop, Group: shop}))
	}
	for _, d := range checked(c.Receive(ctx, "webhooks", client.ReceiveOptions{Max: 3})) {
		fmt.Println(d.Body)
	}
	// Output:
	// event of the large shop
	// event of the small shop
	// event of the large shop
}

// In a FIFO queue, a job waits until the previous one of its group is deleted. Other groups continue.
func ExampleQueueSettings_fifo() {
	ctx, c, done := connect("checkouts", client.QueueSettings{FIFO: true})
	defer done()

	checked(c.Send(ctx, "checkouts", client.Message{Body: "create order 17", Group: "order-17"}))
	checked(c.Send(ctx, "checkouts", client.Message{Body: "pay order 17", Group: "order-17"}))
	checked(c.Send(ctx, "checkouts", client.Message{Body: "create order 18", Group: "order-18"}))
	receive := func() []client.Delivery { return checked(c.Receive(ctx, "checkouts", client.ReceiveOptions{})) }

	first, second := receive()[0], receive()[0]
	fmt.Printf("%s, %s, and %d more\n", first.Body, second.Body, len(receive()))
	check(c.Delete(ctx, "checkouts", first.ReceiptHandle))
	fmt.Println("then", receive()[0].Body)
	// Output:
	// create order 17, create order 18, and 0 more
	// then pay order 17
}

// A rate limit applies to all workers together. Above it, they get no error, but wait as if the queue were empty.
func ExampleQueueSettings_rateLimit() {
	ctx, c, done := connect("geocoding", client.QueueSettings{MaxPerSecond: 2})
	defer done()

	checked(c.SendBatch(ctx, "geocoding", []client.Message{{Body: "Oslo"}, {Body: "Lima"}, {Body: "Pune"}}))
	fmt.Println(len(checked(c.Receive(ctx, "geocoding", client.ReceiveOptions{Max: 10}))), "jobs in this second")
	// Output: 2 jobs in this second
}

// A paused queue takes jobs, but delivers none.
func ExampleClient_UpdateQueue_pause() {
	ctx, c, done := connect("invoices", client.QueueSettings{})
	defer done()

	checked(c.UpdateQueue(ctx, "invoices", client.QueueUpdate{Paused: new(true)}))
	checked(c.Send(ctx, "invoices", client.Message{Body: "invoice 1"}))
	fmt.Println("paused:", len(checked(c.Receive(ctx, "invoices", client.ReceiveOptions{}))))

	checked(c.UpdateQueue(ctx, "invoices", client.QueueUpdate{Paused: new(false)}))
	fmt.Println("resumed:", len(checked(c.Receive(ctx, "invoices", client.ReceiveOptions{}))))
	// Output:
	// paused: 0
	// resumed: 1
}
