package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestSupportOfACustomer(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"group": fieldTest.jobsOfAGroup,
		"links": fieldTest.wrongLinkTag,
		"saga":  fieldTest.droppedCompensations,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

func (f fieldTest) jobsOfAGroup() {
	find := []string{"find", "--group", "shop"}
	f.sendKept("a", "--group", "shop")
	f.runJobs(func(context.Context, client.Delivery) error { return client.GiveUp(nil) })
	f.wantSaid(find, "dead") // also in a queue that has nothing else
	f.sendKept("b", "--group", "shop")
	f.receiptOfNextJob()
	f.sendKept("c", "--group", "shop", "--delay", "1h")
	f.out("send", "mails", "d", "--group", "shop", "--create")
	f.wantSaid(find, "group", "dead", "leased", "delayed", "mails", "ready")
	f.wantFailure(cli.ExitNotFound, "no job", "find", "--group", "sho")
	f.out("delete", f.name, f.sendKept("e", "--group", "erased"))
	f.wantOutput("cancelled", "find", "--group", "erased") // its payload is kept
	f.wantFailure(cli.ExitNotFound, "no job", "find", "--group", "erased", "--state", "open")
	f.wantFailure(cli.ExitUsage, "--group", "find")
	f.wantFailure(cli.ExitUsage, "printable", "find", "--group", "a\n")

	f.done(f.api.SendBatch(f.Context(), "mails", slices.Repeat([]client.Message{{Body: "e", Group: "shop"}}, 97)))
	f.wantNotes([]string{"There are more jobs"}, find...)
	f.useRights("receive group", "look mails")
	got := strings.Join(strings.Fields(f.out(append(find, "-o", "json")...)), "")
	if strings.Count(got, `"MessageId"`) != 3 || !strings.Contains(got, `"more":false`) {
		f.Errorf("with one readable queue: %s", got)
	}
}

func (f fieldTest) wrongLinkTag() {
	const advice = "Set it to an http or https address"
	f.wantNotes([]string{advice}, "queue", "update", f.name, "--tag", "fastqueue.link.logs=kibana")
	f.wantOutput("kibana", "queue", "show", f.name)
	tags := map[string]string{"fastqueue.link.logs": "https://a.example/{id}", "team": "a"}
	if q, err := f.api.UpdateQueue(f.Context(), f.name, client.QueueUpdate{Tags: tags}); err != nil || q.Warning != "" {
		f.Errorf("correct tags give %q, %v", q.Warning, err)
	}
}

func (f fieldTest) droppedCompensations() {
	for state, want := range map[string]bool{"finished": true, "ready": false} {
		if _, asked, _ := typed(f.T, "no\n", "delete", f.name, "--state", state); strings.Contains(asked, "frees its key") != want {
			f.Errorf("a delete of %s jobs asks %q", state, asked)
		}
	}

	f.out("queue", "create", "refunds")
	hold := func(body string) string {
		id := f.sendKept(body)
		f.runJobs(func(ctx context.Context, d client.Delivery) error {
			_ = d.Do(ctx, "charge", func(context.Context) error { return nil }, client.OnRollback("refunds", client.Message{Body: body}))
			return d.Wait(ctx, "approval", time.Hour)
		})
		return id
	}
	f.out("stop", f.name, hold("stopped"))
	hold("purged")
	for _, line := range []string{"purge saga", "delete saga", "delete --prefix saga", "purge refunds"} {
		f.wantFailure(cli.ExitConflict, "--force", strings.Fields("queue "+line+" --yes")...)
	}
	f.out("queue", "purge", f.name, "--yes", "--force")
	hold("deleted")
	f.out("queue", "delete", f.name, "--yes", "--force")
	refunds, err := cli.Collect(f.api.Peek(f.Context(), "refunds", client.Filter{}))
	if err != nil || len(refunds) != 1 || refunds[0].Body != "stopped" {
		f.Errorf("refunds: %+v, %v", refunds, err)
	}
}

func TestVariablesOfTheLibrariesAreKnown(t *testing.T) {
	environment := []string{"FASTQUEUE_RELEASE=1", "FASTQUEUE_RELAESE=1"}
	got := cli.UnknownVariables(environment, cli.SettingNames(newRootCommand()))
	if len(got) != 1 || !strings.Contains(got[0], "did you mean FASTQUEUE_RELEASE?") {
		t.Errorf("warnings %q, want only one for the misspelt variable", got)
	}
}

func TestMisspeltReleaseVariableIsNamed(t *testing.T) {
	environment := []string{"FASTQUEUE_RELEASE=v1", "FASTQUEUE_RELAESE=v1"}
	got := cli.UnknownVariables(environment, cli.SettingNames(newRootCommand()))
	if len(got) != 1 || !strings.Contains(got[0], "did you mean FASTQUEUE_RELEASE?") {
		t.Errorf("warnings %q, want only one for the misspelt variable", got)
	}
}
