// The worker of the checkout.
package main

import (
	"context"
	"log"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := Shop.Work(ctx); err != nil {
		log.Fatal(err)
	}
}
