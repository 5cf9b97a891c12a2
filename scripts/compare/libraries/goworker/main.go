// Goworker is the contender FastQueue for Go. See measure.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/fastqueue/fastqueue/client"
)

func main() {
	if err := run(os.Args[len(os.Args)-1]); err != nil {
		log.Fatal(err)
	}
}

func run(action string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	c, err := client.New(client.Config{URLs: strings.Split(os.Getenv("FASTQUEUE_URL"), ","), APIKey: os.Getenv("FASTQUEUE_API_KEY")})
	if err != nil {
		return err
	}
	defer c.Close()
	ran, err := os.ReadFile("ran")
	if err != nil {
		return err
	}
	if action == "fill" {
		return fill(ctx, c, len(ran))
	}
	err = c.Work(ctx, "jobs", client.WorkerOptions{Concurrency: 100}, func(_ context.Context, d client.Delivery) error {
		var data struct{ Number int }
		if err := json.Unmarshal([]byte(d.Body), &data); err != nil {
			return err
		}
		ran[data.Number] = 1
		return nil
	})
	return errors.Join(err, os.WriteFile("ran", ran, 0o600))
}

// fill need not read the results, because measure.py counts the jobs.
func fill(ctx context.Context, c *client.Client, jobs int) error {
	const batchSize = 1000
	for first := 0; first < jobs; first += batchSize {
		var batch []client.Message
		for number := first; number < min(first+batchSize, jobs); number++ {
			batch = append(batch, client.Message{Body: fmt.Sprintf(`{"number":%d}`, number)})
		}
		if _, err := c.SendBatch(ctx, "jobs", batch); err != nil {
			return err
		}
	}
	return nil
}
