// A worker of BenchmarkAppWorker. Its arguments are "sync", "send", "app" or "client", the name of
// the App, and the number of job types.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

type item struct {
	Number int `json:"number"`
}

func count(_ context.Context, _ client.Delivery, in item) (int, error) { return in.Number, nil }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	bench := app.New(os.Args[2])
	types, err := strconv.Atoi(os.Args[3])
	check(err)
	var jobs []*app.Job[item, int]
	for i := range types {
		jobs = append(jobs, app.Define[item, int](bench, "job"+strconv.Itoa(i)).Handle(count))
	}
	c, err := bench.Client()
	check(err)
	switch os.Args[1] {
	case "sync":
		_, err = bench.Sync(ctx)
		check(err)
	case "send":
		for {
			_, err = jobs[0].Send(ctx, item{7})
			check(err)
		}
	case "app":
		check(bench.Work(ctx))
	default:
		var workers sync.WaitGroup
		options := client.WorkerOptions{Concurrency: 10}
		for _, job := range jobs {
			workers.Go(func() { check(c.Work(ctx, job.Queue(), options, client.JSONJob(count))) })
		}
		workers.Wait()
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
