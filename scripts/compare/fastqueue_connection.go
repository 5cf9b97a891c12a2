package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/client"
)

// fastQueueConnection uses FastQueue's Go client.
type fastQueueConnection struct {
	client *client.Client
	plain  *client.Client // never opens a stream
	shape  shape

	program string   // the binary of the nodes
	env     []string // with which its commands reach the node
	queueShare

	number   int           // position among the clients
	onceKeys atomic.Uint64 // keys sent so far
}

// message returns a new message of the shape.
func (c *fastQueueConnection) message() client.Message {
	m := client.Message{Body: randomText(c.shape.bodyBytes())}
	if c.shape.groups > 0 {
		m.Group = "customer-" + strconv.Itoa(rand.N(c.shape.groups))
	}
	if c.shape.priorities > 0 {
		m.Priority = rand.N(c.shape.priorities)
	}
	if c.shape.keys {
		m.Key = "order-" + strconv.FormatUint(rand.Uint64(), 16)
	}
	if c.shape.labels { // a new order for each job is the most that an index can cost
		m.Attributes = map[string]client.Attribute{
			"order":  client.StringAttribute(strconv.FormatUint(rand.Uint64(), 16)),
			"region": client.StringAttribute("region-" + strconv.Itoa(rand.N(10))),
		}
	}
	if c.shape.once {
		m.Key, m.IfExists = c.onceKey(c.onceKeys.Add(1)), client.IfExistsOnce
	}
	if c.shape.kept {
		m.Keep = time.Hour
	}
	return m
}

func (c *fastQueueConnection) send(ctx context.Context) error {
	_, err := c.client.Send(ctx, c.queue(), c.message())
	return err
}

func (c *fastQueueConnection) sendBody(ctx context.Context, body []byte) error {
	_, err := c.client.Send(ctx, c.queue(), client.Message{Body: string(body)})
	return err
}

// sendRequest sends one message with an HTTP request and an idempotency key.
func sendRequest(c connection, ctx context.Context) error {
	ours := c.(*fastQueueConnection)
	_, err := ours.plain.Send(ctx, ours.queue(), ours.message())
	return err
}

func (c *fastQueueConnection) sendTen(ctx context.Context) error { return c.sendBatch(ctx, ten) }

func (c *fastQueueConnection) sendBatch(ctx context.Context, n int) error {
	return c.sendBatchTo(ctx, c.queue(), n)
}

func (c *fastQueueConnection) sendBatchTo(ctx context.Context, queue string, n int) error {
	messages := make([]client.Message, n)
	for i := range messages {
		messages[i] = c.message()
	}
	results, err := c.client.SendBatch(ctx, queue, messages)
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

// work runs one worker for each served queue.
func (c *fastQueueConnection) work(ctx context.Context, n int, started func(stamp), finished func(error)) error {
	o := client.WorkerOptions{Concurrency: n, OnError: finished}
	workers, ctx := errgroup.WithContext(ctx)
	for _, queue := range c.served {
		workers.Go(func() error {
			return c.client.Work(ctx, queue, o, func(_ context.Context, d client.Delivery) error {
				started(stampOf(d.Body))
				if c.shape.jobTime > 0 {
					sleepUntil(ctx, time.Now().Add(rand.N(2*c.shape.jobTime)))
				}
				if c.shape.kept {
					d.SetResult(d.Body)
				} else if c.shape.history > 0 {
					d.SetResult(`{"ok":true}`)
				}
				finished(nil)
				return nil
			})
		})
	}
	return workers.Wait()
}

func (c *fastQueueConnection) close() {
	c.client.Close()
	c.plain.Close()
}
