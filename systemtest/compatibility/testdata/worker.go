// This program is a worker with the arguments and the actions "ok" and "wait" of systemtest/contract. It knows several nodes,
// and compiles with the client of each release that has the stream.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func main() {
	slots, slotsErr := strconv.Atoi(os.Args[2])
	visibility, visibilityErr := time.ParseDuration(os.Args[3] + "s")
	c, err := client.New(client.Config{
		URLs: strings.Split(os.Getenv("FASTQUEUE_URL"), ","), APIKey: os.Getenv("FASTQUEUE_API_KEY"), Protocol: client.OnlyStream,
	})
	if err := errors.Join(slotsErr, visibilityErr, err); err != nil {
		log.Fatal(err)
	}
	options := client.WorkerOptions{Concurrency: slots, VisibilityTimeout: visibility, OnError: func(err error) { log.Print(err) }}
	log.Fatal(c.Work(context.Background(), os.Args[1], options, run))
}

func run(ctx context.Context, d client.Delivery) error {
	words := strings.SplitN(d.Body, " ", 3)
	fmt.Println("begin", words[0], os.Getpid())
	for words[1] == "wait" && ctx.Err() == nil {
		if _, err := os.Stat(words[2]); err == nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	return ctx.Err()
}
