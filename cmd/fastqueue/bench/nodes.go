package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// connect creates a client for each node.
func (b *bench) connect() error {
	for i := range b.o.URLs {
		c, err := client.New(client.Config{
			URLs: slices.Concat(b.o.URLs[i:], b.o.URLs[:i]), Ordered: true, Tokens: sharedLogin{b.client}, RetryTimeout: b.o.RetryTimeout, TLS: b.o.TLS,
			Protocol: b.o.Protocol,
		})
		if err != nil {
			return fmt.Errorf("--url: %w", err)
		}
		b.nodes = append(b.nodes, c)
	}
	return nil
}

func (b *bench) disconnect() {
	for _, c := range b.nodes {
		c.Close()
	}
}

// sharedLogin is a token store with the token of another client.
type sharedLogin struct{ *client.Client }

// Update implements client.TokenStore.
func (s sharedLogin) Update(ctx context.Context, renew func(client.Tokens) (client.Tokens, error)) error {
	token, err := s.Token(ctx)
	if err != nil {
		return err
	}
	if _, err = renew(client.Tokens{Access: token}); err == nil {
		return nil
	}
	if token, err = s.Renew(ctx, token); err != nil {
		return err
	}
	_, err = renew(client.Tokens{Access: token})
	return err
}

// startWorkers receives and deletes messages with a worker for each node, and tells their senders.
// The returned function stops the workers.
func (b *bench) startWorkers(ctx context.Context, callers []*caller) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	o := client.WorkerOptions{Concurrency: len(callers)/len(b.nodes) + 1, VisibilityTimeout: benchVisibility, OnError: func(err error) {
		b.repeats.Store(true)
		b.rememberError(err)
	}}
	handle := func(_ context.Context, d client.Delivery) error {
		m, ok := parseLabel(d.Body)
		if !ok || !b.ledger.receive(m, nil) {
			return fmt.Errorf("a message that was never sent: %.40q", d.Body)
		}
		select {
		case callers[m.sender].handled <- m.number:
		default: // received twice
		}
		return nil
	}
	for _, c := range b.nodes {
		running.Go(func() {
			if b.o.Protocol == client.OnlyHTTP { // a worker would use the stream
				b.poll(ctx, c, o, handle)
			} else if err := c.Work(ctx, b.queue, o, handle); err != nil {
				o.OnError(err)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// poll receives and deletes messages with requests, until ctx ends or a request fails.
func (b *bench) poll(ctx context.Context, c *client.Client, o client.WorkerOptions, handle func(context.Context, client.Delivery) error) {
	options := client.ReceiveOptions{Max: min(o.Concurrency, client.MaxBatch), Wait: time.Second, VisibilityTimeout: &o.VisibilityTimeout}
	for ctx.Err() == nil {
		deliveries, err := c.Receive(ctx, b.queue, options)
		var receipts []string
		for _, d := range deliveries {
			err, receipts = cmp.Or(handle(ctx, d), err), append(receipts, d.ReceiptHandle)
		}
		if err == nil && receipts != nil {
			_, err = c.DeleteBatch(context.WithoutCancel(ctx), b.queue, receipts)
		}
		if err != nil && ctx.Err() == nil {
			o.OnError(err)
			return
		}
	}
}
