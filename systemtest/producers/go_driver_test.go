//go:build system

package producers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// goCall is a call with the types of the Go client.
type goCall struct {
	ID                int
	Call, Queue, Name string
	Settings          client.QueueSettings
	Messages          []struct {
		MessageBody, MessageGroupID, MessageDeduplicationID, Set string

		MessageAttributes         map[string]client.Attribute
		DelaySeconds, KeepSeconds int64
		ReadyAt                   time.Time
		Priority                  int
		IfExists                  client.IfExists
	}
}

// drive is the driver of the Go client.
func drive(protocol, retrySeconds string) error {
	retryTimeout, err := time.ParseDuration(retrySeconds + "s")
	if err != nil {
		return err
	}
	api, err := client.New(client.Config{
		URLs: strings.Split(os.Getenv("FASTQUEUE_URL"), ","), Ordered: true,
		APIKeyFile: os.Getenv("FASTQUEUE_API_KEY_FILE"), RetryTimeout: retryTimeout,
		Protocol: map[string]client.Protocol{"http": client.OnlyHTTP, "stream": client.OnlyStream}[protocol],
	})
	if err != nil {
		return err
	}
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var c goCall
		if err := lines.Decode(&c); err != nil {
			return err
		}
		go func() {
			r := result{ID: c.ID}
			if err := c.run(context.Background(), api); err != nil {
				r.Error, r.Outcome = err.Error(), client.OutcomeOf(err)
			}
			_ = json.NewEncoder(os.Stdout).Encode(r) // it fails only after the end of the test
		}()
	}
	return nil
}

func (c *goCall) run(ctx context.Context, api *client.Client) (err error) {
	var messages []client.Message
	for _, m := range c.Messages {
		messages = append(messages, client.Message{
			Body: m.MessageBody, Attributes: m.MessageAttributes, Priority: m.Priority, IfExists: m.IfExists,
			Group: m.MessageGroupID, Key: m.MessageDeduplicationID, Set: m.Set, ReadyAt: m.ReadyAt,
			Delay: time.Duration(m.DelaySeconds) * time.Second, Keep: time.Duration(m.KeepSeconds) * time.Second,
		})
	}
	switch c.Call {
	case "create":
		_, err = api.CreateQueue(ctx, c.Queue, c.Settings)
	case "send":
		_, err = api.Send(ctx, c.Queue, messages[0])
	case "batch":
		var results []client.EntryResult
		results, err = api.SendBatch(ctx, c.Queue, messages)
		for _, r := range results {
			err = cmp.Or(err, r.Err)
		}
	case "signal":
		_, err = api.Signal(ctx, c.Queue, client.ByID(c.Name), "go", "1")
	case "wait":
		_, err = api.Wait(ctx, c.Queue, client.ByID(c.Name), client.WaitOptions{})
	case "wait_for_set":
		_, err = api.WaitForSet(ctx, c.Name, nil)
	default:
		err = fmt.Errorf("there is no call %q", c.Call)
	}
	return err
}
