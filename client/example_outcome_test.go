package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// A job that fails runs again until it is dead. It stays in its queue until you return or delete it.
func ExampleClient_Work_retries() {
	// By default, there is no limit, and the delay between attempts begins at a second. -1 means no delay.
	ctx, c, done := connect("emails", client.QueueSettings{MaxAttempts: 2, RetryDelay: -1})
	defer done()
	job := client.ByID(checked(c.Send(ctx, "emails", client.Message{Body: "ada@example.com"})).MessageID)

	for range 2 {
		check(c.Work(ctx, "emails", client.WorkerOptions{Limit: 1}, func(ctx context.Context, d client.Delivery) error {
			fmt.Println("attempt", d.ReceiveCount())
			return errors.New("smtp_timeout")
		}))
	}
	for dead, err := range c.Peek(ctx, "emails", client.Filter{State: client.Dead}) {
		check(err)
		fmt.Println(dead.Body, "is dead:", dead.Failures[len(dead.Failures)-1].Error)
	}
	fmt.Println("after its return, it is", checked(c.Return(ctx, "emails", job, client.ReturnOptions{})))
	// Output:
	// attempt 1
	// attempt 2
	// ada@example.com is dead: smtp_timeout
	// after its return, it is ready
}

// A job can end its attempts early with GiveUp, or choose the time of the next one with RetryAfter.
func ExampleGiveUp() {
	ctx, c, done := connect("thumbnails", client.QueueSettings{})
	defer done()
	checked(c.SendBatch(ctx, "thumbnails", []client.Message{{Body: "notes.txt"}, {Body: "uploading.png"}}))

	check(c.Work(ctx, "thumbnails", client.WorkerOptions{Limit: 2}, func(ctx context.Context, d client.Delivery) error {
		if d.Body == "notes.txt" {
			return client.GiveUp(errors.New("not an image"))
		}
		return client.RetryAfter(time.Hour, nil) // without an error, the attempt does not count
	}))
	for job, err := range c.Peek(ctx, "thumbnails", client.Filter{}) {
		check(err)
		fmt.Println(job.Body, "is", job.State)
	}
	// Output:
	// notes.txt is dead
	// uploading.png is delayed
}

// A job with typed input and output. The producer keeps the job, and waits for its result.
func ExampleJSONResult() {
	ctx, c, done := connect("totals", client.QueueSettings{})
	defer done()

	type order struct{ Items, Price int }
	m := checked(client.JSONMessage(order{Items: 3, Price: 14}))
	m.Keep = time.Hour // only a kept job has a result
	sent := checked(c.Send(ctx, "totals", m))

	total := client.JSONJob(func(ctx context.Context, d client.Delivery, o order) (int, error) { return o.Items * o.Price, nil })
	go c.Work(ctx, "totals", client.WorkerOptions{Limit: 1}, total) // usually in another program

	fmt.Println(client.JSONResult[int](ctx, c, "totals", client.ByID(sent.MessageID)))
	// Output: 42 <nil>
}

// A producer sees the progress of a running job, and then its result. In a job of Work, use Delivery.SetProgress and
// Delivery.SetResult instead.
func ExampleClient_ReportProgress() {
	ctx, c, done := connect("exports", client.QueueSettings{KeepFinished: 3600})
	defer done()
	job := client.ByID(checked(c.Send(ctx, "exports", client.Message{Body: "customers"})).MessageID)

	d := checked(c.Receive(ctx, "exports", client.ReceiveOptions{}))[0]
	check(c.ReportProgress(ctx, "exports", d.ReceiptHandle, time.Minute, "500 of 1,000 rows"))
	running := checked(c.PeekOne(ctx, "exports", job))
	fmt.Printf("%s: %s\n", running.State, running.Progress)

	check(c.DeleteWithResult(ctx, "exports", d.ReceiptHandle, "customers.csv"))
	ended := checked(c.Wait(ctx, "exports", job, client.WaitOptions{}))
	fmt.Printf("%s: %s\n", ended.State, ended.Result)
	// Output:
	// leased: 500 of 1,000 rows
	// done: customers.csv
}

// The cluster sends a follow-up job in the step that finishes its predecessor, so a crash neither loses nor repeats it.
func ExampleDelivery_Send() {
	ctx, c, done := connect("videos", client.QueueSettings{})
	defer done()
	checked(c.Send(ctx, "videos", client.Message{Body: "encode"}))

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	check(c.Work(ctx, "videos", client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		fmt.Println(d.Body)
		if d.Body == "encode" {
			d.Send("videos", client.Message{Body: "publish"}) // to any queue, and only if the job returns nil
		} else {
			stop()
		}
		return nil
	}))
	// Output:
	// encode
	// publish
}

// A set sends its message after its last member.
func ExampleClient_CreateSet() {
	ctx, c, done := connect("imports", client.QueueSettings{})
	defer done()

	checked(c.CreateSet(ctx, "import-17", client.SetSettings{Queue: "imports", Message: &client.Message{Body: "report"}}))
	for _, row := range []string{"row 1", "row 2", "row 3"} {
		checked(c.Send(ctx, "imports", client.Message{Body: row, Set: "import-17"}))
	}
	checked(c.SealSet(ctx, "import-17")) // without this, the set never ends

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	check(c.Work(ctx, "imports", client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		if counts, ok := d.SetCounts(); ok {
			fmt.Printf("%s: %d of %d jobs are done\n", d.Body, counts.Done, counts.Total)
			stop()
		}
		return nil
	}))
	// Output: report: 3 of 3 jobs are done
}
