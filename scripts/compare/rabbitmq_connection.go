package main

import (
	"context"
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"
)

// rabbitPrefetch is the number of messages that RabbitMQ sends to a worker in advance. Its
// documentation recommends 100 to 300.
const rabbitPrefetch = 300

// rabbitConnection uses amqp091-go with publisher confirms.
type rabbitConnection struct {
	conn      *amqp.Connection
	channel   *amqp.Channel
	bodyBytes int
	queueShare
}

func newRabbitConnection(conn *amqp.Connection, queues queueShare, bodyBytes int) (*rabbitConnection, error) {
	channel, err := conn.Channel()
	if err == nil {
		err = channel.Confirm(false)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &rabbitConnection{conn: conn, channel: channel, queueShare: queues, bodyBytes: bodyBytes}, nil
}

func (c *rabbitConnection) send(ctx context.Context) error {
	return c.sendBody(ctx, randomData(c.bodyBytes))
}

func (c *rabbitConnection) sendBody(ctx context.Context, body []byte) error {
	return c.publish(ctx, body)
}

func (c *rabbitConnection) sendTen(ctx context.Context) error {
	return c.publish(ctx, tenBodies(c.bodyBytes)...)
}

// publish sends up to ten messages and waits for all confirmations.
func (c *rabbitConnection) publish(ctx context.Context, bodies ...[]byte) error {
	var sent [ten]*amqp.DeferredConfirmation
	for i, body := range bodies {
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: body}
		var err error
		if sent[i], err = c.channel.PublishWithDeferredConfirm("", c.queue(), false, false, message); err != nil {
			return err
		}
	}
	for _, s := range sent[:len(bodies)] {
		confirmed, err := s.WaitContext(ctx)
		if err != nil {
			return err
		}
		if !confirmed {
			return errors.New("RabbitMQ rejected the message")
		}
	}
	return nil
}

// work ignores n, because RabbitMQ sends messages in advance and this worker runs one job after the
// other.
func (c *rabbitConnection) work(ctx context.Context, _ int, started func(stamp), finished func(error)) error {
	if err := c.channel.Qos(rabbitPrefetch, 0, false); err != nil {
		return err
	}
	workers, ctx := errgroup.WithContext(ctx)
	for _, queue := range c.served {
		workers.Go(func() error { return c.consume(ctx, queue, started, finished) })
	}
	return workers.Wait()
}

func (c *rabbitConnection) consume(ctx context.Context, queue string, started func(stamp), finished func(error)) error {
	deliveries, err := c.channel.ConsumeWithContext(ctx, queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries {
		started(stampOf(d.Body))
		finished(d.Ack(false))
	}
	if ctx.Err() == nil {
		return errors.New("RabbitMQ closed the channel of a worker")
	}
	return nil
}

func (c *rabbitConnection) close() { _ = c.conn.CloseDeadline(time.Now().Add(10 * time.Second)) }

// immediately returns a short deadline for connections to servers that are being stopped.
func immediately() time.Time { return time.Now().Add(time.Second) }
