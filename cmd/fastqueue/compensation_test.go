package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestCommandsWithRollbacks(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){
		"too-late":    fieldTest.stopThatIsTooLate,
		"bulk":        fieldTest.bulkStop,
		"wrong-bulk":  fieldTest.wrongBulkStops,
		"members":     fieldTest.membersWithCompensations,
		"held":        fieldTest.heldJob,
		"compensated": fieldTest.compensatedCall,
	})
}

// checkouts runs the jobs of a queue up to a wait. Those with the body "shipped" commit first.
func (f fieldTest) checkouts() {
	f.Helper()
	f.out("queue", "create", f.name+".refunds")
	refund := client.OnRollback(f.name+".refunds", client.Message{Body: "refund"})
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		_, err := client.Step(ctx, d, "charge", func(context.Context) (int, error) { return 4711, nil }, refund)
		if err == nil && d.Body == "shipped" {
			err = d.Do(ctx, "ship", func(context.Context) error { return nil }, client.Commit())
		}
		if err != nil {
			return err
		}
		return d.Wait(ctx, "delivery", time.Hour)
	})
}

// onlyRefund returns the ID of the one compensation that was sent.
func (f fieldTest) onlyRefund() string {
	f.Helper()
	all, err := cli.Collect(f.api.Peek(f.Context(), f.name+".refunds", client.Filter{}))
	if err != nil || len(all) != 1 {
		f.Fatalf("the refunds are %+v, %v; want one", all, err)
	}
	return all[0].MessageID
}

func (f fieldTest) stopThatIsTooLate() {
	paid, shipped := f.sendKept("paid"), f.sendKept("shipped")
	f.checkouts()
	f.wantFailure(cli.ExitConflict, `commit "ship" has begun`, "stop", f.name, shipped, "--before-commit")
	f.wantOutput("state delayed", "peek", f.name, shipped)

	f.Setenv("FASTQUEUE_STATE", "not for this command")
	f.wantOutput(paid, "stop", f.name, paid, "--before-commit", "--reason", "withdrawn")
	f.Setenv("FASTQUEUE_STATE", "")
	f.wantSaid([]string{"peek", f.name + ".refunds", f.onlyRefund()},
		"undoes charge of job "+paid+" in queue too-late", "reason of the rollback withdrawn", "saved value 4711")
}

func (f fieldTest) bulkStop() {
	shipped, paid := f.sendKept("shipped", "--group", "a"), f.sendKept("paid", "--group", "a")
	otherGroup := f.sendKept("paid", "--group", "b")
	f.checkouts()
	line := []string{"stop", f.name, "--group", "a", "--before-commit", "--reason", "fraud", "--per-second", "500"}
	f.wantFailure(cli.ExitUsage, "not confirmed", line...)
	_, stderr, err := typed(f.T, f.name+"\n", line...)
	if err != nil || !strings.Contains(stderr, "Started task") {
		f.Fatalf("stop prints %q, %v", stderr, err)
	}
	f.awaitTasks()
	f.wantSaid([]string{"task", "list", f.name}, "bulk stop done 1 1 2 500", "--before-commit skips")
	f.wantOutput("rolled back by commands: fraud", "peek", f.name, paid)
	f.wantOutput("state delayed", "peek", f.name, shipped)
	f.wantOutput("state delayed", "peek", f.name, otherGroup)
	f.onlyRefund()

	f.wantSaid([]string{"stop", f.name, "--state", "dead", "--yes", "-o", "json"}, `"TaskId"`, "No message matches")
	f.out("stop", f.name, "--waits-for", "delivery", "--max", "1", "--yes")
	f.awaitTasks()
	f.wantOutput("stop requested", "peek", f.name, shipped)
	f.wantOutput("state delayed", "peek", f.name, otherGroup)
}

func (f fieldTest) wrongBulkStops() {
	id := f.sendKept("x", "--key", "k")
	for flags, says := range map[string]string{
		"--max 5":                         "the job is missing",
		"--set=":                          "the value is empty",
		"--group=":                        "--group",
		"--key= --state any":              "--key",
		"--state done":                    "finished jobs cannot be stopped",
		"--state any --force":             "--force takes only one job",
		"--state any --idempotency-key i": "no effect with a filter",
		"--state any --per-second -1":     "use 0 or more",
		"--key k --state dead":            "--state has no effect",
		id + " --max 1":                   "--max has no effect",
		id + " --force --before-commit":   "use one of them",
	} {
		f.wantFailure(cli.ExitUsage, says, strings.Fields("stop "+f.name+" --yes "+flags)...)
	}
	f.useRights("send "+f.name, "receive "+f.name)
	f.wantFailure(cli.ExitDenied, "manage", "stop", f.name, "--state", "any", "--yes")
	f.wantOutput("state ready", "peek", f.name, id)
}

func (f fieldTest) membersWithCompensations() {
	f.done(f.api.CreateSet(f.Context(), "trip", client.SetSettings{Queue: "sets"}))
	member, other := f.sendKept("paid", "--set", "trip"), f.sendKept("paid")
	f.checkouts()
	f.wantNotes([]string{"fastqueue stop members --set trip"}, "set", "delete", "trip", "--cancel")
	f.awaitTasks()
	f.wantOutput("state delayed", "peek", f.name, member)

	f.out("stop", f.name, "--set", "trip", "--yes")
	f.awaitTasks()
	f.wantOutput("rolled back", "peek", f.name, member)
	f.wantOutput("state delayed", "peek", f.name, other)
}

func (f fieldTest) heldJob() {
	const advice = "a retry continues the job, and a stop rolls it back"
	id := f.sendKept("paid")
	f.checkouts()
	if shown := f.out("peek", f.name, id); strings.Contains(shown, advice) {
		f.Errorf("a job that waits has the advice for dead ones:\n%s", shown)
	}
	f.out("queue", "update", f.name, "--max-attempts", "1")
	f.out("return", f.name, id)
	f.runJobs(func(context.Context, client.Delivery) error { return errors.New("bug: no such field") })
	f.wantSaid([]string{"peek", f.name, id}, "state dead", "1 held for rollback; "+advice)
	f.out("stop", f.name, "--state", "dead", "--error", "bug", "--yes")
	f.awaitTasks()
	f.onlyRefund()
}

func (f fieldTest) compensatedCall() {
	f.out("queue", "update", f.name, "--max-attempts", "1")
	f.out("queue", "create", f.name+".refunds")
	id := f.sendKept("parent")
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		switch d.Body {
		case "hotel":
			d.SetResult("17")
			return nil
		case "flight":
			return errors.New("down")
		}
		refund := client.OnRollback(f.name+".refunds", client.Message{Body: "refund"})
		_, err := client.CallManyWith[int](ctx, d, "book", f.name, []client.Message{{Body: "hotel"}, {Body: "flight"}}, refund)
		if client.IsFailure(err) {
			return client.GiveUp(errors.New("no flight"))
		}
		return err
	})
	f.wantSaid([]string{"peek", f.name, id}, "child book[1]", "down (technical)")
	f.wantSaid([]string{"peek", f.name + ".refunds", f.onlyRefund()},
		"undoes book", "saved value of child 0 17", "saved value of child 1 none")
}
