package bench

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

const (
	// ModeBatch sends BatchLength messages with one request in each operation. It is there for scripts
	// that were written for release 0.1, and help does not show it.
	ModeBatch = "batch"
	// BatchLength is the number of messages in an operation of ModeBatch.
	BatchLength = 10
)

// sendBatch is the operation of mode batch. It returns the last label. The Go client never combines
// batches, so each caller has a request of its own with and without Options.HTTP.
func (c *caller) sendBatch(ctx context.Context) (label, error) {
	var labels [BatchLength]label
	var messages [BatchLength]client.Message
	for i := range labels {
		labels[i] = c.b.ledger.reserve(c.id)
		messages[i].Body = string(appendLabel(nil, labels[i])) + c.filler.next()
	}
	results, err := c.api.SendBatch(ctx, c.b.queue, messages[:])
	for i, r := range results {
		if r.Err != nil {
			err = r.Err
			continue
		}
		c.b.ledger.mark(labels[i], acknowledged)
		c.b.sent.Add(1)
	}
	if err != nil {
		err = fmt.Errorf("send batch: %w", err)
	}
	return labels[BatchLength-1], err
}
