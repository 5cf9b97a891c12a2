//go:build long

package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestControlOfWorkflows(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"stopped":     fieldTest.stoppedJob,
		"pending":     fieldTest.pendingStop,
		"wrong-stops": fieldTest.wrongStops,
		"once":        fieldTest.sentOnce,
		"as-signal":   fieldTest.sentAsSignal,
		"rollback":    fieldTest.rolledBackJobs,
		"redo-call":   fieldTest.redoneCall,
		"keep":        fieldTest.keptSignals,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

func (f fieldTest) stoppedJob() {
	f.out("queue", "create", "stopped.mails")
	id := f.sendKept("first", "--key", "k")
	handler := func(ctx context.Context, d client.Delivery) error {
		if d.Body == "first" {
			return d.Restart(ctx, "second")
		}
		err := d.Do(ctx, "ask", func(context.Context) error {
			d.Send("stopped.mails", client.Message{Body: "please approve"})
			return nil
		})
		if err == nil {
			_, _, err = client.WaitAny[string](ctx, d, []string{"yes", "no"}, time.Hour)
		}
		return err
	}
	f.check(f.api.Work(f.Context(), f.name, client.WorkerOptions{UntilEmpty: true}, handler))
	f.wantOutput("restart 1, waits for signal yes or no until", "peek", f.name, "--waits-for", "no")
	f.wantSaid([]string{"signal", f.name, id, "maybe"}, `waits for the signal "yes" or "no".`)

	f.wantOutput(id, "stop", f.name, "--key", "k", "--reason", "too late")
	f.wantOutput("stop requested, restart 1 second", "peek", f.name)
	f.wantSaid([]string{"peek", f.name, id}, "stop requested by commands: too late", "restarts 1",
		"step ask, sent 1 job", "stop at signal yes by commands: too late")
	f.wantNotes([]string{"Warning: ", "yes"}, "stop", f.name, id)
}

func (f fieldTest) pendingStop() {
	id := f.sendKept("x")
	call := &client.JobWait{Kind: client.KindCall, Name: "ship", Queue: f.name, Children: []client.Message{{Body: "a"}}}
	options := client.ReturnOptions{Wait: call, Delay: new(time.Hour)}
	f.done(f.api.Return(f.Context(), f.name, client.ByReceipt(f.receiptOfNextJob()), options))
	f.out("stop", f.name, id)
	f.wantSaid([]string{"peek", f.name, id}, "not yet taken", "waits for 1 of 1 children of ship until")
}

func (f fieldTest) wrongStops() {
	id := f.sendKept("x", "--key", "k")
	f.wantFailure(cli.ExitUsage, "the job is missing", "stop", f.name)
	f.wantFailure(cli.ExitUsage, "leave out the ID", "stop", f.name, id, "--key", "k")
	f.wantFailure(cli.ExitUsage, "--key names a job by its key", "stop", f.name, "order-k")
	f.wantFailure(cli.ExitUsage, "256 bytes", "stop", f.name, id, "--reason", strings.Repeat("x", 257))
	f.useRights("send " + f.name)
	f.wantFailure(cli.ExitDenied, "manage", "stop", f.name, id)
	for range 2 {
		f.wantOutput(id, "stop", f.name, "--key", "k", "--idempotency-key", "same")
	}
	f.wantFailure(cli.ExitNotFound, "no unfinished job", "stop", f.name, "--key", "k")
}

func (f fieldTest) sentOnce() {
	id := f.sendKept("x", "--key", "k", "--if-exists", "once")
	f.out("delete", f.name, f.receiptOfNextJob())
	f.wantSaid(strings.Fields("send once y --key k --if-exists once"), id, "Nothing was sent")

	id = f.sendKept("x", "--key", "stopped", "--if-exists", "once")
	f.out("stop", f.name, id, "--reason", "withdrawn")
	f.wantSaid(strings.Fields("send once y --key stopped --if-exists once"), id, "Nothing was sent")
	f.wantSaid([]string{"peek", f.name, id}, "cancelled", "stop requested by commands: withdrawn")
}

func (f fieldTest) sentAsSignal() {
	id := f.sendKept("1", "--key", "k", "--if-exists", "signal")
	f.wantSaid(strings.Fields("send as-signal 2 --key k --if-exists signal"), id, "as a signal")
	f.out(f.applying(`schedules: [{name: $, queue: $, cron: '@yearly',
  message: {MessageBody: '3', MessageDeduplicationId: k, IfExists: signal}}]`)...)
	f.wantOutput("IfExists: signal", "export")
	f.wantSaid([]string{"schedule", "run", f.name}, id, "as a signal")
	f.out("schedule", "update", f.name, "--if-exists", "once")
	f.wantSaid([]string{"schedule", "run", f.name}, id, "Nothing was sent")
	f.wantSaid([]string{"schedule", "run", f.name}, id, "it runs again now")
	f.wantSaid([]string{"peek", f.name, id}, "signal message from a send by commands: 2", "from a send", ": 3")
}
