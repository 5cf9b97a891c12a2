// The App of deploy_test.go. Version 1 follows the manual of the latest release.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

type (
	options     = app.Options[string]
	cronOptions = app.Options[app.None]
)

var docs = app.New(os.Args[1])

func handle(_ context.Context, _ client.Delivery, text string) (app.None, error) {
	_, err := fmt.Println("handled", text)
	return nil, err
}

func nothing[In any](context.Context, client.Delivery, In) (app.None, error) { return nil, nil }

func defineTick(name string, o cronOptions) {
	app.Define[app.None, app.None](docs, name, o).Handle(nothing)
}

// declare returns the function that sends an event and a job.
func declare(version string) func(context.Context) {
	saved := app.DefineTopic[string](docs, "saved")
	on := []*app.Topic[string]{saved}
	alert := app.Define[app.Dead[string], app.None](docs, "alert").Handle(nothing)
	app.Define[string, app.None](docs, "index", options{Key: strings.Clone, IfExists: client.IfExistsOnce}).Handle(handle)
	var o options
	if version == "1" {
		provider := app.DefineLimiter(docs, "provider", app.LimiterOptions{MaxLeased: 4})
		o = options{On: on, LimitedBy: provider, OnDead: alert, MaxAttempts: 7, MaxPerSecond: 5}
		defineTick("report", cronOptions{Cron: "0 2 29 2 *", TimeZone: "Europe/Berlin"})
	} else {
		provider := app.DefineLimiter(docs, "provider", app.LimiterOptions{MaxLeased: 8})
		o = options{LimitedBy: provider, OnDead: alert, MaxAttempts: 9, MaxLeasedPerGroup: 2}
		defineTick("report", cronOptions{})
		app.Define[string, app.None](docs, "audit", options{On: on}).Handle(handle)
		defineTick("digest", cronOptions{Cron: "CRON_TZ=asia/tokyo 0 0 3 29 February *"})
	}
	embed := app.Define[string, app.None](docs, "embed", o).Handle(handle)
	return func(ctx context.Context) {
		check(saved.Send(ctx, "event"))
		must(embed.Send(ctx, "job"))
	}
}

func main() {
	ctx, action, version := context.Background(), os.Args[2], os.Args[3]
	var send func(context.Context)
	if number, isWide := strings.CutPrefix(version, "wide"); isWide {
		for i := range 200 {
			defineTick(fmt.Sprint("job", i), cronOptions{MaxAttempts: must(strconv.Atoi(number)), Cron: "0 " + number + " 29 2 *"})
		}
	} else {
		send = declare(version)
	}
	switch action {
	case "work":
		check(docs.Work(ctx))
	case "send":
		send(ctx)
	case "export":
		check(docs.Export(os.Stdout))
	case "create":
		api := must(client.New(must(client.ConfigFromEnv())))
		must(api.EnsureQueue(ctx, os.Args[1]+".plain", client.QueueSettings{}))
	default:
		for _, change := range must(docs.Sync(ctx, app.SyncOptions{Prune: action == "prune"})) {
			fmt.Println(change)
		}
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
