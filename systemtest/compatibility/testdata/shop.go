// The App of app_test.go, written as the manual of the latest release says.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

var (
	shop     = app.New(os.Args[1])
	paid     = app.DefineTopic[string](shop, "paid")
	price    = app.Define[string, int](shop, "price", app.Options[string]{MaxLeasedPerGroup: 2})
	alert    = app.Define[app.Dead[string], app.None](shop, "alert")
	checkout = app.Define[string, string](shop, "checkout", app.Options[string]{
		Key: func(item string) string { return item }, IfExists: client.IfExistsOnce, OnDead: alert,
	})
)

var _ = price.Handle(func(_ context.Context, _ client.Delivery, item string) (int, error) {
	return len(item), say("price", item)
})

var _ = alert.Handle(func(_ context.Context, _ client.Delivery, dead app.Dead[string]) (app.None, error) {
	return nil, say("alert", dead.Payload)
})

var _ = checkout.Handle(func(ctx context.Context, d client.Delivery, item string) (string, error) {
	if item == "broken" {
		return "", client.GiveUp(errors.New("sold out"))
	}
	if err := d.Do(ctx, "charge", func(context.Context) error { return say("charge", item) }); err != nil {
		return "", err
	}
	amount, err := price.Call(ctx, d, "price", item)
	if err != nil {
		return "", err
	}
	approver, err := client.WaitFor[string](ctx, d, "approval", time.Hour)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d %s", amount, approver), paid.FollowUp(ctx, d, item)
})

func defineMailAndReport() {
	mail := app.Define[string, app.None](shop, "mail", app.Options[string]{On: []*app.Topic[string]{paid}})
	mail.Handle(func(_ context.Context, _ client.Delivery, item string) (app.None, error) {
		return nil, say("mail", item)
	})
	leapDay := app.Options[app.None]{Cron: "15 2 29 2 *", TimeZone: "Europe/Berlin"}
	report := app.Define[app.None, app.None](shop, "report", leapDay)
	report.Handle(func(context.Context, client.Delivery, app.None) (app.None, error) { return nil, nil })
}

func main() {
	time.AfterFunc(2*time.Minute, func() { log.Fatal("the program hangs") })
	ctx, action := context.Background(), os.Args[2]
	if action != "prune" {
		defineMailAndReport()
	}
	switch action {
	case "work":
		check(shop.Work(ctx, app.WorkOptions{UntilEmpty: true}))
	case "send":
		for _, item := range []string{"lamp", "broken"} {
			order, err := checkout.Send(ctx, item)
			check(err)
			fmt.Println(order.ID)
		}
	default:
		changes, err := shop.Sync(ctx, app.SyncOptions{Prune: action == "prune"})
		check(err)
		for _, change := range changes {
			fmt.Println(change)
		}
	}
}

func say(effect, item string) error {
	_, err := fmt.Println(effect, item)
	return err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
