package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

func main() {
	shop := app.New("shop")
	app.Define[string, any](shop, "order").Handle(func(ctx context.Context, d client.Delivery, name string) (any, error) {
		fmt.Println("replayed", name)
		return client.WaitFor[any](ctx, d, "usual", time.Hour)
	})
	if _, err := shop.Check(context.Background(), app.CheckOptions{Sample: 3}); err != nil {
		log.Fatal(err)
	}
}
