package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestJobsWithSteps(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"signal-values": fieldTest.signalValues,
		"wrong-signals": fieldTest.wrongSignals,
		"other-signal":  fieldTest.signalWithOtherName,
		"more-time":     fieldTest.moreTimeForWaits,
		"waiting":       fieldTest.waitingJob,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

func (f fieldTest) signalValues() {
	id := f.sendKept("x", "--key", "k")
	for name, c := range map[string]struct{ given, stored string }{
		"text": {"yes", `"yes"`}, "markup": {`a<b "c"`, `"a<b \"c\""`}, "number": {"17", "17"}, "object": {`{"by":"ada"}`, `{"by":"ada"}`},
	} {
		f.out("signal", f.name, "--key", "k", name, c.given)
		f.wantOutput("signal "+name+" by commands: "+c.stored+" ", "peek", f.name, id)
	}
	for range 2 {
		f.out("signal", f.name, id, "bare", "--idempotency-key", "once")
	}
	f.wantOutput(`"StepCount": 5`, "peek", f.name, id, "-o", "json")
}

func (f fieldTest) wrongSignals() {
	id := f.sendKept("x", "--key", "k")
	f.wantFailure(cli.ExitUsage, "is not valid JSON", "signal", f.name, id, "n", "{by: ada}")
	f.wantFailure(cli.ExitUsage, "the value is empty", "signal", f.name, id, "n", "")
	f.wantFailure(cli.ExitUsage, "is not the name of a signal", "signal", f.name, id, "")
	f.wantFailure(cli.ExitUsage, "the name of the signal is missing", "signal", f.name, id)
	f.wantFailure(cli.ExitUsage, "--key names a job by its key", "signal", f.name, "order-k", "n")
	f.wantFailure(cli.ExitUsage, "leave out the ID", "signal", f.name, "--key", "k", id, "n", "yes")
	f.wantFailure(cli.ExitUsage, "--group has no effect", "signal", f.name, id, "n", "--group", "g")
	f.wantFailure(cli.ExitNotFound, "no unfinished job", "signal", f.name, "--key", "other", "n")
}

// receiptOfNextJob receives a job that is ready.
func (f fieldTest) receiptOfNextJob() string {
	got, err := f.api.Receive(f.Context(), f.name, client.ReceiveOptions{})
	if err != nil || len(got) != 1 {
		f.Fatalf("received %v: %v", got, err)
	}
	return got[0].ReceiptHandle
}

func (f fieldTest) letWait(receipt string, w *client.JobWait) {
	if _, err := f.api.Return(f.Context(), f.name, client.ByReceipt(receipt), client.ReturnOptions{Wait: w}); err != nil {
		f.Fatal(err)
	}
}

func (f fieldTest) signalWithOtherName() {
	id := f.sendKept("x")
	f.letWait(f.receiptOfNextJob(), &client.JobWait{Kind: client.KindSignal, Name: "approval"})
	for _, c := range []struct{ name, hint string }{
		{"aproval", `The job has got the signal "aproval", and now waits for the signal "approval".` + "\n"}, {"approval", ""},
	} {
		if _, stderr, err := typed(f.T, "", "signal", f.name, id, c.name); err != nil || stderr != c.hint {
			f.Errorf("the signal %s prints %q, want %q: %v", c.name, stderr, c.hint, err)
		}
	}
}

func (f fieldTest) moreTimeForWaits() {
	id := f.sendKept("x")
	wait := client.ReturnOptions{Wait: &client.JobWait{Kind: client.KindSignal, Name: "approval"}, Delay: new(time.Hour)}
	f.done(f.api.Return(f.Context(), f.name, client.ByReceipt(f.receiptOfNextJob()), wait))
	f.wantNotes([]string{"No message matches", "Only failures were searched"}, "return", f.name, "--text", "x")
	if _, _, err := typed(f.T, "", "return", f.name, "--waits-for", "approval"); err == nil || !strings.Contains(err.Error(), "--delay") {
		f.Errorf("a task that would skip all waits: %v", err)
	}
	f.out("return", f.name, "--waits-for", "approval", "--delay", "24h")
	f.awaitTasks()
	f.wantSaid([]string{"task", "list", f.name}, "return done 1 0 1")
	f.wantOutput("waits for signal approval", "peek", f.name, id)
}

func (f fieldTest) waitingJob() {
	id := f.sendKept("x", "--key", "k")
	receipt := f.receiptOfNextJob()
	if err := f.api.SaveStep(f.Context(), f.name, receipt, time.Minute, client.StepOutcome{Name: "charge", Value: "4711"}); err != nil {
		f.Fatal(err)
	}
	f.letWait(receipt, &client.JobWait{Kind: client.KindSignal, Name: "approval"})
	f.wantOutput("waits for signal approval x", "peek", f.name, "--waits-for", "approval")
	f.wantOutput("delayed 1 waiting 1", "queue", "show", f.name)
	if got := f.out("peek", f.name, "--waits-for", "other"); got != "" {
		f.Errorf("these wait for another name: %s", got)
	}
	f.out("signal", f.name, "--key", "k", "approval", "yes")
	f.letWait(f.receiptOfNextJob(), &client.JobWait{Kind: client.KindCall, Name: "labels", Queue: f.name, Children: []client.Message{
		{Body: "first"}, {Body: "second"},
	}})
	job, err := f.api.PeekOne(f.Context(), f.name, client.ByID(id))
	if err != nil || len(job.Steps) != 3 {
		f.Fatalf("%+v: %v", job, err)
	}
	child := job.Steps[2].Children[1]
	f.wantOutput("child 1 of job "+id+" in queue "+f.name, "peek", f.name, child)
	f.out("delete", f.name, child)
	for _, line := range []string{
		"step charge: 4711", "call labels of 2 jobs in waiting", "child labels[1], job ", ", failed: cancelled",
		"delayed, waits for 1 of 2 children of labels",
	} {
		f.wantOutput(line, "peek", f.name, id)
	}
}
