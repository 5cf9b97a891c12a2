// Runs the guide's app that APP names, with leases of LEASE seconds. The shop also gets a plain job.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func receipt(ctx context.Context, _ client.Delivery, order string) (app.None, error) {
	return nil, mail(ctx, order)
}

func main() {
	app.Define[string, app.None](Shop, "receipt").Handle(receipt)
	lease, err := time.ParseDuration(os.Getenv("LEASE") + "s")
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	apps := map[string]*app.App{"shop": Shop, "search": Search, "news": newsApp()}
	if err := apps[os.Getenv("APP")].Work(ctx, app.WorkOptions{VisibilityTimeout: lease}); err != nil {
		log.Fatal(err)
	}
}
