package client

import (
	"context"
	"fmt"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client/internal/jsoncheck"
)

// restartName is the name of a restart in errors, and in the entry of a stop that ends it.
const restartName = "restart"

// Restart lets a job of Work begin again with a new body and without its entries, so that a loop
// can run forever. The job keeps its ID, key, attributes, progress and unread signals, and the
// follow-up messages of this run are sent.
//
// Restart ends the run as Wait does, so return its error, which is never nil. In a loop without
// waits, that can be a *StoppedError. A restart inside a step or in a dead-letter queue makes the
// job dead.
func (d *Delivery) Restart(ctx context.Context, body string) error {
	f := d.flow()
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.enter(ctx, KindRestart, restartName); err != nil {
		return err
	}
	if stop := f.take(KindRestart, restartName); stop != nil {
		return f.stoppedBy(stop)
	}
	if body == "" || !utf8.ValidString(body) {
		return f.end(invalidStep("the body of a restart must be text in UTF-8, and not empty"))
	}
	if err := f.checkChange(ctx, KindRestart, restartName); err != nil {
		return err
	}
	f.ended = &runEnded{wait: newSuspension(KindRestart, restartName)}
	f.ended.wait.body = body
	return f.ended
}

// JSONRestart is Delivery.Restart with the JSON of a value, for a job of JSONJob.
func JSONRestart(ctx context.Context, d Delivery, value any) error {
	body, err := jsoncheck.Marshal(value)
	if err != nil {
		return d.flow().endLocking(invalidStep("the body of a restart cannot pass through JSON: %w", err))
	}
	return d.Restart(ctx, string(body))
}

// TurnID names the work of a job between two restarts, so build idempotency keys and the names of
// sets from it. It lasts across retries. It is the MessageID, with "-N" after the Nth restart.
//
// With Config.WithoutRollbacks, each call needs a request. If that fails, TurnID panics, which
// fails the attempt. It also panics for a message of Receive.
func (d *Delivery) TurnID() string {
	var host stepHost
	d.write("TurnID", "read Restarts with PeekOne", func(o *jobOutput) { host = o.host })
	if host == nil {
		return d.MessageID
	}
	n, err := host.restarts()
	if err != nil {
		panic(fmt.Errorf("client: TurnID cannot read the restarts of the job: %w", err))
	}
	if n == 0 {
		return d.MessageID
	}
	return fmt.Sprintf("%s-%d", d.MessageID, n)
}
