package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func main() {
	config, err := client.ConfigFromEnv()
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(config)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	sent, err := c.Send(ctx, "emails", client.Message{Body: "grace@example.com", Priority: 5, Keep: time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	job, err := c.Wait(ctx, "emails", client.ByID(sent.MessageID), client.WaitOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("the job is", job.State)
}
