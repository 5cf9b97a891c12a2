package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func workInBatches(ctx context.Context, c *client.Client, o client.WorkerOptions) error {
	appName, name, _ := strings.Cut(os.Args[1], ".")
	a := app.New(appName)
	a.Use(c)
	size, wait := number(os.Args[7]), time.Duration(number(os.Args[8]))*time.Millisecond
	options := app.Options[string]{Concurrency: o.Concurrency, TimeLimit: o.TimeLimit}
	app.Define[string, string](a, name, options).HandleBatch(app.Batch{Size: size, Wait: wait}, batch)
	return a.Work(ctx, app.WorkOptions{DrainTime: o.DrainTime, VisibilityTimeout: o.VisibilityTimeout})
}

func batch(ctx context.Context, jobs []app.BatchJob[string]) ([]app.BatchResult[string], error) {
	names, actions := make([]string, len(jobs)), make([]string, len(jobs))
	for i, job := range jobs {
		names[i], actions[i], _ = strings.Cut(job.Payload, " ")
	}
	fmt.Println("batch", strings.Join(names, " "))
	results := []app.BatchResult[string]{}
	for i, job := range jobs {
		action, raises := strings.CutPrefix(actions[i], "raise ")
		if value, ok := strings.CutPrefix(action, "result "); ok {
			results = append(results, app.BatchResult[string]{Value: value})
		} else if action != "omit" {
			err := act(ctx, job.Delivery, names[i], action)
			if raises && err != nil {
				return nil, err
			}
			results = append(results, app.BatchResult[string]{Err: err})
		}
	}
	return results, nil
}
