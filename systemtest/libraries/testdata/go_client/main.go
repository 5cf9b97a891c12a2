package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/fastqueue/fastqueue/client"
)

func sendEmail(ctx context.Context, d client.Delivery) error {
	if !strings.Contains(d.Body, "@") {
		return fmt.Errorf("invalid address: %s", d.Body)
	}
	fmt.Println("email to", d.Body)
	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	config, err := client.ConfigFromEnv()
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(config)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	o := client.WorkerOptions{Concurrency: 4, OnError: func(err error) { log.Print(err) }}
	if err := c.Work(ctx, "emails", o, sendEmail); err != nil {
		log.Fatal(err)
	}
}
