package main

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// repeatedKeys is the number of keys that each client sends again.
const repeatedKeys = 250

// onceKey returns the nth key of a client. The odd factor scatters the keys and keeps them distinct.
func (c *fastQueueConnection) onceKey(n uint64) string {
	return fmt.Sprintf("order-%016x", (uint64(c.number)<<40|n)*0x9e3779b97f4a7c15)
}

// checkOnce sends keys from the whole run again after their window. All must be duplicates.
func checkOnce(ctx context.Context, connections []connection) error {
	sleepUntil(ctx, time.Now().Add(2*onceWindow))
	for _, each := range connections {
		c := each.(*fastQueueConnection)
		sent := c.onceKeys.Load()
		if sent == 0 {
			continue
		}
		var messages []client.Message
		for n := uint64(1); n <= sent; n += sent/repeatedKeys + 1 {
			m := client.Message{Body: "again", Key: c.onceKey(n), IfExists: client.IfExistsOnce}
			messages = append(messages, m)
		}
		results, err := c.client.SendBatch(ctx, c.queue(), messages)
		if err != nil {
			return fmt.Errorf("repeat keys: %w", err)
		}
		if err := allDuplicates(messages, results); err != nil {
			return err
		}
	}
	return nil
}

func allDuplicates(messages []client.Message, results []client.EntryResult) error {
	for i, m := range messages {
		if err := results[i].Err; err != nil {
			return fmt.Errorf("repeat the key %s: %w", m.Key, err)
		}
		if !results[i].Duplicate {
			return fmt.Errorf("the repeated key %s was not a duplicate", m.Key)
		}
	}
	return nil
}
