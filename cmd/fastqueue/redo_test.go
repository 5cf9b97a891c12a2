package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestRedoAndWarnings(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"redo":       fieldTest.redoOneJob,
		"wrong-redo": fieldTest.wrongRedo,
		"redo-task":  fieldTest.redoTask,
		"retry":      fieldTest.warningsOfRetries,
		"moved":      fieldTest.movedWaitingJob,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

// refundedJob adds a job that has died of a failed step, after the step "refund, in full".
func (f fieldTest) refundedJob(failed string, flags ...string) (id string) {
	id = f.sendKept("x", flags...)
	receipt := f.receiptOfNextJob()
	for _, s := range []client.StepOutcome{{Name: failed, Error: "broken"}, {Name: "refund, in full"}} {
		f.check(f.api.SaveStep(f.Context(), f.name, receipt, time.Minute, s))
	}
	death := client.ReturnOptions{Error: "broken", Dead: true, FailedStep: failed}
	f.done(f.api.Return(f.Context(), f.name, client.ByReceipt(receipt), death))
	return id
}

func (f fieldTest) wantVoid(id string, want ...string) {
	f.Helper()
	job, err := f.api.PeekOne(f.Context(), f.name, client.ByID(id))
	f.check(err)
	var got []string
	for _, e := range job.Steps {
		if e.Voided != nil {
			got = append(got, e.Name)
		}
	}
	if !slices.Equal(got, want) {
		f.Errorf("%q are void, want %q", got, want)
	}
}

// wantNotes runs a command that succeeds, and looks for texts in its standard error.
func (f fieldTest) wantNotes(texts []string, args ...string) {
	f.Helper()
	_, stderr, err := typed(f.T, "", args...)
	f.check(err)
	for _, text := range texts {
		if !strings.Contains(stderr, text) {
			f.Errorf("%v: %q is missing in %q", args, text, stderr)
		}
	}
}

func (f fieldTest) awaitTasks() {
	isRunning := func(t client.Task) bool { return t.Ended == nil }
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		tasks, err := cli.Collect(f.api.Tasks(f.Context(), f.name))
		f.check(err)
		if !slices.ContainsFunc(tasks, isRunning) {
			return
		}
	}
	f.Fatal("the task does not end")
}

func (f fieldTest) redoOneJob() {
	byID, byKey := f.refundedJob("ship"), f.refundedJob("ship", "--key", "k", "--if-exists", "ignore")
	f.out("return", f.name, byID, "--redo", "ship", "--redo", "refund, in full")
	f.wantVoid(byID, "ship", "refund, in full")
	f.out("return", f.name, "--key", "k", "--redo", "ship")
	f.wantVoid(byKey, "ship")
}

func (f fieldTest) wrongRedo() {
	id := f.refundedJob("ship")
	f.wantFailure(cli.ExitUsage, "use the name of a step", "return", f.name, id, "--redo", "")
	f.wantFailure(cli.ExitUsage, "no effect with --dead", "return", f.name, id, "--redo", "ship", "--dead")
	f.wantFailure(cli.ExitUsage, "no messages", "return", f.name, "--redo", "ship")
	f.wantFailure(cli.ExitUsage, "shpi", "return", f.name, id, "--redo", "ship", "--redo", "shpi")
	f.Setenv("FASTQUEUE_REDO", "ship") // only the command line can ask for a redo
	f.out("return", f.name, id)
	f.wantFailure(cli.ExitUsage, "instead of a receipt", "return", f.name, f.receiptOfNextJob(), "--redo", "ship")
	f.wantFailure(cli.ExitConflict, "dead", "return", f.name, id, "--redo", "ship")
	f.wantVoid(id)
}

func (f fieldTest) redoTask() {
	id, other := f.refundedJob("ship"), f.refundedJob("pack")
	f.out("return", f.name, "--state", "dead", "--redo", "ship")
	f.awaitTasks()
	f.wantVoid(id, "ship")
	f.wantOutput("state dead", "peek", f.name, other)
	f.wantNotes([]string{"With --redo, it skips"}, "task", "list", f.name)
}

func (f fieldTest) warningsOfRetries() {
	first, second := f.refundedJob("ship"), f.refundedJob("ship")
	f.refundedJob("pack")
	f.wantNotes([]string{"Warning for " + first + " and 1 more: ", "ship", "--redo"}, "return", f.name, first, second)
	f.out("return", f.name, "--state", "dead")
	f.awaitTasks()
	f.wantNotes([]string{"has warnings for 1 of its messages", "pack"}, "task", "list", f.name)
}

func (f fieldTest) movedWaitingJob() {
	id, receipt := f.sendKept("x"), f.receiptOfNextJob()
	f.check(f.api.SaveStep(f.Context(), f.name, receipt, time.Minute, client.StepOutcome{Name: "charge"}))
	f.check(f.api.ReportProgress(f.Context(), f.name, receipt, time.Minute, "charged"))
	f.letWait(receipt, &client.JobWait{Kind: client.KindSignal, Name: "approval"})
	f.wantOutput("charged, waits for signal approval", "peek", f.name)
	f.wantOutput("progress charged", "peek", f.name, id)
	f.out("queue", "create", "elsewhere")
	f.out("return", f.name, id, "--to", "elsewhere")
	f.wantOutput("step charge, saved in queue "+f.name, "peek", "elsewhere", id)
}
