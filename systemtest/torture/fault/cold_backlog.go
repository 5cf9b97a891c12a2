package fault

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	coldQueue = "cold-backlog"
	coldBatch = 100
	// coldBodyBytes is the size of a body before it is encoded.
	coldBodyBytes = 3_000
)

// coldBacklog is a queue that the load does not read. Its bodies cannot be compressed.
type coldBacklog struct {
	api *client.Client
	// sample is a part of a body in the middle of the queue.
	sample string
	sent   map[string]bool // The keys are the bodies.

	mu       sync.Mutex
	received map[string]bool
}

// fillColdBacklog creates the queue. All requests for it prefer one node.
func (s *Scene) fillColdBacklog(
	ctx context.Context, through *nodes.Node, batches int,
) (*coldBacklog, error) {
	api, err := s.clientAt(through)
	if err != nil {
		return nil, err
	}
	settings := client.QueueSettings{MaxLength: nodes.QueueLength, VisibilityTimeout: 10}
	if _, err := api.CreateQueue(ctx, coldQueue, settings); err != nil {
		return nil, fmt.Errorf("create %s: %w", coldQueue, err)
	}
	b := &coldBacklog{api: api, sent: map[string]bool{}, received: map[string]bool{}}
	random := make([]byte, coldBodyBytes)
	for i := range batches {
		messages := make([]client.Message, coldBatch)
		for k := range messages {
			rand.Read(random)
			messages[k].Body = base64.StdEncoding.EncodeToString(random)
			b.sent[messages[k].Body] = true
		}
		if i == batches/2 {
			b.sample = messages[0].Body[1_000:1_032]
		}
		results, err := api.SendBatch(ctx, coldQueue, messages)
		for k := 0; err == nil && k < len(results); k++ {
			err = results[k].Err
		}
		if err != nil {
			return nil, fmt.Errorf("fill %s: %w", coldQueue, err)
		}
	}
	return b, nil
}

// receive takes and deletes one batch, and returns the number of messages that have never arrived.
// Each body must be one that was sent.
func (b *coldBacklog) receive(ctx context.Context) (left int, err error) {
	got, err := b.api.Receive(ctx, coldQueue, client.ReceiveOptions{Max: coldBatch})
	if err != nil {
		return 0, fmt.Errorf("receive from %s: %w", coldQueue, err)
	}
	var handles []string
	for _, m := range got {
		if !b.sent[m.Body] {
			return 0, fmt.Errorf("message %s of %s has changed", m.MessageID, coldQueue)
		}
		b.mu.Lock()
		b.received[m.Body] = true
		b.mu.Unlock()
		handles = append(handles, m.ReceiptHandle)
	}
	if len(handles) > 0 {
		if _, err := b.api.DeleteBatch(ctx, coldQueue, handles); err != nil {
			return 0, fmt.Errorf("delete from %s: %w", coldQueue, err)
		}
	}
	return len(b.sent) - b.count(), nil
}

// count returns how many of the messages have arrived.
func (b *coldBacklog) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.received)
}

// receiveAll fails unless the queue delivers each message unchanged. A lost response delays its
// messages until their leases expire.
func (b *coldBacklog) receiveAll(ctx context.Context) error {
	return nodes.Until(ctx, nodes.CatchUpTimeout, coldQueue+" delivers everything", func() error {
		left, err := b.receive(ctx)
		if isUnavailable(err) {
			return err // a new leader may still be applying its log
		}
		if err != nil {
			return nodes.Permanent(err)
		}
		if left > 0 {
			return fmt.Errorf("%d are missing", left)
		}
		return nil
	})
}

func isUnavailable(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == http.StatusServiceUnavailable
}

func (b *coldBacklog) delete(ctx context.Context) error {
	defer b.api.Close()
	return b.api.DeleteQueue(ctx, coldQueue)
}

// flushState makes a node write all confirmed messages to its tables, as each backup does.
func flushState(ctx context.Context, n *nodes.Node) error {
	return backUp(ctx, n, io.Discard)
}
