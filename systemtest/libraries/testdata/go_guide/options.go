// These job types join the program of docs/go.md, so that its deploy has a deduplication key and a schedule.
package main

import (
	"context"
	"log"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

var Invoice = app.Define[Order, string](Shop, "invoice", app.Options[Order]{
	Key: func(o Order) string { return o.ID }, IfExists: client.IfExistsOnce,
})
var _ = Invoice.Handle(func(ctx context.Context, d client.Delivery, o Order) (string, error) {
	return "invoice-" + o.ID + ".pdf", nil
})

var Report = app.Define[app.None, app.None](Shop, "report", app.Options[app.None]{Cron: "0 2 * * *"})
var _ = Report.Handle(func(ctx context.Context, d client.Delivery, _ app.None) (app.None, error) {
	log.Println("nightly report")
	return nil, nil
})
