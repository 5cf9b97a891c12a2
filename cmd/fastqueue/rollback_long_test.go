//go:build long

package main

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func (f fieldTest) rolledBackJobs() {
	f.out("queue", "create", "refunds")
	unknown, byID, byTask := f.sendKept("ship"), f.sendKept("wait"), f.sendKept("wait")
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		_ = d.Do(ctx, "charge", func(context.Context) error { return nil }, client.OnRollback("refunds", client.Message{Body: "17"}))
		if d.Body == "wait" {
			return d.Wait(ctx, "approval", time.Hour)
		}
		return d.Do(ctx, "ship", func(context.Context) error { return errors.New("down") }, client.Commit(), client.Attempts(1))
	})
	f.wantSaid([]string{"peek", f.name}, "1 held during commit ship, commit_unknown", "1 held for rollback, waits for approval")
	f.wantSaid([]string{"peek", f.name, unknown}, "compensation charge for refunds", "commit ship by")

	f.Setenv("FASTQUEUE_FORCE", "true") // only the command line can force
	f.wantFailure(cli.ExitConflict, "compensations", "delete", f.name, byID)
	f.out("stop", f.name, unknown, "--force", "--reason", "not shipped")
	f.wantSaid([]string{"peek", f.name, unknown}, "rolled back by commands: not shipped", "compensation charge, sent as job",
		"The compensation of charge is ready in refunds.")
	f.wantOutput("rolled back", "peek", f.name, "--state", "cancelled")
	f.wantFailure(cli.ExitCancelled, "rolled back", "wait", f.name, unknown)

	f.out("return", f.name, byID)
	f.out("receive", f.name, "--exec", "true", "--wait", "0") // it would skip the steps
	f.wantOutput("state delayed", "peek", f.name, byID)
	f.out("delete", f.name, byID, "--force")
	f.out("delete", f.name, "--state", "delayed", "--force", "--yes")
	f.awaitTasks()
	f.wantOutput("state cancelled", "peek", f.name, byTask)
}

func (f fieldTest) redoneCall() {
	byID, byTask := f.sendKept("bill"), f.sendKept("bill")
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		if d.Body == "child" {
			return nil
		}
		_, _ = client.Call[any](ctx, d, "render", f.name, client.Message{Body: "child"})
		return client.GiveUp(errors.New("wrong price"))
	})
	f.wantFailure(cli.ExitUsage, "--redo-call has no effect", "return", f.name, byID, "--redo-call", "render", "--dead")
	f.out("return", f.name, byID, "--redo-call", "render")
	f.out("return", f.name, "--state", "dead", "--redo-call", "render")
	f.awaitTasks()
	f.wantVoid(byID, "render", "render")
	f.wantVoid(byTask, "render", "render")
}

func (f fieldTest) keptSignals() {
	id := f.sendKept("1", "--key", "k", "--if-exists", "signal")
	f.out("send", f.name, "confirmed", "--key", "k", "--if-exists", "signal")
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		_, err := client.WaitFor[int](ctx, d, client.MessageSignal, 0)
		return err
	})
	f.out("return", f.name, id, "--keep-signals")
	f.wantVoid(id)
	f.runJobs(func(context.Context, client.Delivery) error { return client.GiveUp(nil) })
	f.out("delete", f.name, id, "--keep-signals")
	f.wantOutput("confirmed", "peek", f.name)
	f.wantFailure(cli.ExitUsage, "receipt handle", "delete", f.name, f.receiptOfNextJob(), "--keep-signals")
}
