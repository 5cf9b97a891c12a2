package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func useRelease() {
	for _, protocol := range []client.Protocol{client.OnlyHTTP, client.OnlyStream} {
		queue := fmt.Sprint("kept-", int(protocol))
		get(admin.CreateQueue(ctx, queue, client.QueueSettings{KeepFinished: 3600, MaxFinished: 100}))
		key := get(admin.CreateAPIKeyWith(ctx, queue, client.APIKeySettings{Can: []string{"manage " + queue}}))
		c := connect(client.Config{APIKey: key.Key, Protocol: protocol})
		useResults(c, queue)
		useSets(c, queue)
		useCancellation(c, queue)
		c.Close()
	}
	useIssuers()
	get(admin.CreateQueue(ctx, "empty", client.QueueSettings{}))
	check(admin.DeleteQueueIfEmpty(ctx, "empty"))
}

// work runs jobs until the one with the body last.
func work(c *client.Client, queue, last string, job func(context.Context, client.Delivery) error) error {
	working, stop := context.WithCancel(ctx)
	defer stop()
	options := client.WorkerOptions{VisibilityTimeout: 4 * time.Second, Wait: time.Second}
	return c.Work(working, queue, options, func(running context.Context, d client.Delivery) error {
		if d.Body == last {
			defer stop()
		}
		return job(running, d)
	})
}

func useResults(c *client.Client, queue string) {
	m := get(client.JSONMessage(21))
	m.Key, m.Keep = "double", 2*time.Hour
	job := client.ByID(get(c.Send(ctx, queue, m)).MessageID)
	equal(get(c.WaitForKey(ctx, queue, client.ByKey("double"))).Body, "21")

	d := get(c.Receive(ctx, queue, client.ReceiveOptions{}))[0]
	check(c.ReportProgress(ctx, queue, d.ReceiptHandle, time.Minute, "half"))
	equal(get(c.PeekOne(ctx, queue, job)).Progress, "half")
	equal(get(c.Return(ctx, queue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{})), client.Ready)

	double := client.JSONJob(func(_ context.Context, _ client.Delivery, n int) (int, error) { return 2 * n, nil })
	check(work(c, queue, "21", double))
	equal(get(client.JSONResult[int](ctx, c, queue, job)), 42)
	equal(all(c.Peek(ctx, queue, client.Filter{State: client.Finished}))[0].KeepSeconds, 7200)
}

func useSets(c *client.Client, queue string) {
	name := "set-" + queue
	get(c.CreateSet(ctx, name, client.SetSettings{Queue: queue, Message: &client.Message{Body: "summary"}}))
	get(c.SendBatch(ctx, queue, []client.Message{{Body: "parent", Set: name}, {Body: "bad", Set: name}}))
	equal(get(c.SealSet(ctx, name)).Open, 2)
	var counts client.SetCounts
	check(work(c, queue, "summary", func(_ context.Context, d client.Delivery) error {
		switch d.Body {
		case "parent":
			d.Send(queue, client.Message{Body: "child", Set: d.Set()})
		case "bad":
			return client.GiveUp(errors.New("invalid: no address"))
		case "summary":
			counts, _ = d.SetCounts()
		}
		return nil
	}))
	equal(counts, client.SetCounts{Name: name, Total: 3, Done: 2, Dead: 1})
	equal(get(c.WaitForSet(ctx, name, nil)).Status, "ended")
	get(c.DeleteSet(ctx, name))
}

// useCancellation cancels a job while it runs.
func useCancellation(c *client.Client, queue string) {
	job := client.ByID(get(c.Send(ctx, queue, client.Message{Body: "endless"})).MessageID)
	check(work(c, queue, "endless", func(running context.Context, _ client.Delivery) error {
		check(admin.Cancel(ctx, queue, job))
		<-running.Done()
		equal(errors.Is(context.Cause(running), client.ErrLeaseLost), true)
		return running.Err()
	}))
	equal(get(c.PeekOne(ctx, queue, job)).State, client.Cancelled)
}

func useIssuers() {
	rules := []client.IssuerRule{{Claims: map[string]string{"sub": "worker-*"}, Can: []string{"receive jobs"}}}
	get(admin.SetIssuer(ctx, "company", client.IssuerSettings{URL: strings.Replace(os.Args[1], "http:", "https:", 1), Audience: "fastqueue", Rules: rules}))
	equal(get(admin.Issuers(ctx))[0].Rules, rules)
	check(admin.DeleteIssuer(ctx, "company"))
}
