package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// pauseAfterFailure keeps a caller from sending requests in a busy loop while a node is down.
const pauseAfterFailure = 20 * time.Millisecond

// caller has one operation at a time. Only its own goroutine uses it.
type caller struct {
	b       *bench
	id      int
	api     *client.Client // shared with other callers
	http    *httpCaller    // used instead of api with --http
	filler  filler
	newest  []int    // per sender, the newest message that this caller received
	handled chan int // numbers of its messages that a worker has received
}

// load carries out operations until the time of the run is over.
func (c *caller) load(ctx context.Context) {
	operate := c.send
	if c.b.o.Mode == ModeLoop {
		operate = c.loop
	}
	for {
		scheduled, ok := c.b.schedule.next(ctx)
		if !ok {
			return
		}
		if _, err := operate(ctx); err != nil {
			if ctx.Err() != nil {
				return
			}
			c.b.failed.Add(1)
			c.b.rememberError(err)
			_ = cli.PauseFor(ctx, pauseAfterFailure)
			continue
		}
		c.b.operations.record(time.Since(scheduled))
	}
}

// send is the operation of the modes send and fill.
func (c *caller) send(ctx context.Context) (label, error) {
	m := c.b.ledger.reserve(c.id)
	body, err := string(appendLabel(nil, m))+c.filler.next(), error(nil)
	if c.http != nil {
		err = c.http.send(ctx, body)
	} else {
		_, err = c.api.Send(ctx, c.b.queue, client.Message{Body: body})
	}
	if err != nil {
		return m, fmt.Errorf("send: %w", err)
	}
	c.b.ledger.mark(m, acknowledged)
	c.b.sent.Add(1)
	return m, nil
}

// loop is the operation of mode loop. The Go client has workers that receive and delete messages,
// so the operation ends when one of them has received the message.
func (c *caller) loop(ctx context.Context) (label, error) {
	start := time.Now()
	m, err := c.send(ctx)
	if err != nil {
		return m, err
	}
	sent := time.Now()
	c.b.sends.record(sent.Sub(start))
	if c.http != nil {
		return m, c.receiveAndDelete(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for {
		select {
		case number := <-c.handled:
			if number == m.number {
				c.b.receives.record(time.Since(sent))
				return m, nil
			}
		case <-ctx.Done():
			return m, fmt.Errorf("no worker received a message within %s", drainTimeout)
		}
	}
}

// receiveAndDelete receives a message, perhaps of another caller, and deletes it.
func (c *caller) receiveAndDelete(ctx context.Context) error {
	start := time.Now()
	deliveries, err := c.http.receive(ctx)
	if err != nil {
		c.b.lateMessages.Store(true)
		return fmt.Errorf("receive: %w", err)
	}
	if err := c.record(deliveries); err != nil {
		return err
	}
	received := time.Now()
	c.b.receives.record(received.Sub(start))
	if len(deliveries) == 0 {
		return errors.New("receive: the queue is empty after a send")
	}
	if err := c.http.delete(ctx, deliveries[0].ReceiptHandle); err != nil {
		c.b.forgive(deliveries)
		return fmt.Errorf("delete: %w", err)
	}
	c.b.deletes.record(time.Since(received))
	return nil
}

// record adds received messages to the ledger.
func (c *caller) record(deliveries []client.Delivery) error {
	for _, d := range deliveries {
		if m, ok := parseLabel(d.Body); !ok || !c.b.ledger.receive(m, c.newest) {
			return fmt.Errorf("receive: a message that was never sent: %.40q", d.Body)
		}
	}
	return nil
}

// drain receives and deletes until a receive returns no message or ctx ends. It returns how many
// messages it got.
func (c *caller) drain(ctx context.Context) (got int64) {
	for ctx.Err() == nil {
		deliveries, err := c.api.Receive(ctx, c.b.queue, client.ReceiveOptions{Max: client.MaxBatch, Wait: time.Second})
		if err == nil && len(deliveries) == 0 {
			return got
		}
		if err == nil {
			got += int64(len(deliveries))
			err = errors.Join(c.record(deliveries), c.deleteAll(ctx, deliveries))
		} else {
			c.b.lateMessages.Store(true)
		}
		if err != nil {
			c.b.rememberError(err)
			_ = cli.PauseFor(ctx, pauseAfterFailure)
			return got
		}
	}
	return got
}

// deleteAll deletes received messages. After an error, they may be received again.
func (c *caller) deleteAll(ctx context.Context, deliveries []client.Delivery) error {
	handles := make([]string, len(deliveries))
	for i, d := range deliveries {
		handles[i] = d.ReceiptHandle
	}
	if _, err := c.api.DeleteBatch(ctx, c.b.queue, handles); err != nil {
		c.b.forgive(deliveries)
		return fmt.Errorf("delete: %w", err)
	}
	return nil
}
