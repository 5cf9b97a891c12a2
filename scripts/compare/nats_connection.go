package main

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// natsConnection uses the jetstream package of nats.go.
type natsConnection struct {
	conn      *nats.Conn
	js        jetstream.JetStream
	bodyBytes int
	queueShare
}

func (c *natsConnection) send(ctx context.Context) error {
	return c.sendBody(ctx, randomData(c.bodyBytes))
}

func (c *natsConnection) sendBody(ctx context.Context, body []byte) error {
	return c.publish(ctx, body)
}

func (c *natsConnection) sendTen(ctx context.Context) error {
	return c.publish(ctx, tenBodies(c.bodyBytes)...)
}

// publish sends up to ten messages and waits for all confirmations. PublishAsync needs less CPU time than
// Publish, also for one message.
func (c *natsConnection) publish(ctx context.Context, bodies ...[]byte) error {
	var sent [ten]jetstream.PubAckFuture
	for i, body := range bodies {
		var err error
		if sent[i], err = c.js.PublishAsync(c.queue(), body); err != nil {
			return err
		}
	}
	for _, s := range sent[:len(bodies)] {
		select {
		case <-s.Ok():
		case err := <-s.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// work ignores n, because NATS sends messages in advance and runs one job after the other.
func (c *natsConnection) work(ctx context.Context, _ int, started func(stamp), finished func(error)) error {
	workers, ctx := errgroup.WithContext(ctx)
	for _, stream := range c.served {
		workers.Go(func() error { return c.consume(ctx, stream, started, finished) })
	}
	return workers.Wait()
}

func (c *natsConnection) consume(ctx context.Context, stream string, started func(stamp), finished func(error)) error {
	consumer, err := c.js.Consumer(ctx, stream, natsConsumer)
	if err != nil {
		return err
	}
	failed := jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { finished(err) })
	consuming, err := consumer.Consume(func(m jetstream.Msg) {
		started(stampOf(m.Data()))
		finished(m.Ack())
	}, failed)
	if err != nil {
		return err
	}
	<-ctx.Done()
	consuming.Stop()
	<-consuming.Closed()
	return nil
}

func (c *natsConnection) close() { c.conn.Close() }
