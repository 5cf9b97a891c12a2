//go:build system

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

// workInGo is the Go worker. The programs in testdata have the same job types.
func workInGo() error {
	config, err := client.ConfigFromEnv()
	if err != nil {
		return err
	}
	c, err := client.New(config)
	if err != nil {
		return err
	}
	maxFinished, err := strconv.Atoi(os.Getenv("SOAK_MAX_FINISHED"))
	if err != nil {
		return err
	}
	const keep = 45 * time.Second
	a := app.New("soak-go", app.Defaults{KeepFinished: keep, DeduplicationWindow: keep})
	a.Use(c)

	echo := func(_ context.Context, _ client.Delivery, s string) (string, error) { return s, nil }
	child := app.Define[string, string](a, "child").Handle(echo)
	app.Define[string, string](a, "latest").Handle(echo)
	app.Define[string, string](a, "once", app.Options[string]{MaxFinished: maxFinished}).
		Handle(func(_ context.Context, d client.Delivery, s string) (string, error) {
			fmt.Printf("ran %s as %s\n", keyOf(s), d.MessageID)
			return s, nil
		})
	app.Define[string, string](a, "flaky").
		Handle(func(_ context.Context, d client.Delivery, s string) (string, error) {
			if len(d.Failures) == 0 {
				return "", errors.New("planned failure")
			}
			return s, nil
		})
	app.Define[string, string](a, "flow").
		Handle(func(ctx context.Context, d client.Delivery, s string) (string, error) {
			err := d.Do(ctx, "send", func(ctx context.Context) error {
				_, err := child.Send(ctx, s)
				return err
			})
			if err != nil {
				return "", err
			}
			if s, err = child.Call(ctx, d, "child", s); err != nil {
				return "", err
			}
			if err = d.Wait(ctx, "sleep", time.Second); err != nil {
				return "", err
			}
			_, err = client.WaitFor[bool](ctx, d, "go", time.Hour)
			return s, err
		})
	app.Define[string, string](a, "batch").HandleBatch(app.Batch{Size: 10, Wait: time.Second / 5},
		func(_ context.Context, jobs []app.BatchJob[string]) ([]app.BatchResult[string], error) {
			results := make([]app.BatchResult[string], len(jobs))
			for i, job := range jobs {
				results[i].Value = job.Payload
			}
			return results, nil
		})
	app.Define[app.None, app.None](a, "cron", app.Options[app.None]{Cron: "* * * * *"}).
		Handle(func(context.Context, client.Delivery, app.None) (app.None, error) {
			fmt.Println("cron fired")
			return nil, nil
		})
	return a.Work(context.Background())
}
