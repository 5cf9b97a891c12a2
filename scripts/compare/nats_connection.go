package main

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// natsConnection uses the jetstream package of nats.go.
type natsConnection struct {
	conn      *nats.Conn
	js        jetstream.JetStream
	stream    string // also the subject
	bodyBytes int
}

func (c *natsConnection) send(ctx context.Context) error    { return c.publish(ctx, 1) }
func (c *natsConnection) sendTen(ctx context.Context) error { return c.publish(ctx, ten) }

// publish sends n messages and waits for all confirmations. PublishAsync needs less CPU time than
// Publish, also for one message.
func (c *natsConnection) publish(ctx context.Context, n int) error {
	var sent [ten]jetstream.PubAckFuture
	for i := range n {
		var err error
		if sent[i], err = c.js.PublishAsync(c.stream, randomBody(bodyData, c.bodyBytes)); err != nil {
			return err
		}
	}
	for _, s := range sent[:n] {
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
func (c *natsConnection) work(ctx context.Context, _ int, finished func(error)) error {
	consumer, err := c.js.Consumer(ctx, c.stream, natsConsumer)
	if err != nil {
		return err
	}
	failed := jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { finished(err) })
	consuming, err := consumer.Consume(func(m jetstream.Msg) { finished(m.Ack()) }, failed)
	if err != nil {
		return err
	}
	<-ctx.Done()
	consuming.Stop()
	<-consuming.Closed()
	return nil
}

func (c *natsConnection) close() { c.conn.Close() }
