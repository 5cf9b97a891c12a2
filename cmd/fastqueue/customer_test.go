package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestManyCustomers(t *testing.T) {
	n := startFieldNode(t)
	for name, test := range map[string]func(fieldTest){
		"search":   fieldTest.searchWithFilters,
		"erase":    fieldTest.eraseCustomer,
		"kept":     fieldTest.eraseKeepsARefund,
		"schedule": fieldTest.customerSchedules,
		"planned":  fieldTest.plannedTime,
	} {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

func (f fieldTest) searchWithFilters() {
	f.out("delete", f.name, f.sendKept("first", "--attribute", "order=4711"))
	f.out("send", "search.mails", "second", "--attribute", "order=4711", "--create")
	f.out("send", "search.mails", "other", "--attribute", "order=4712")
	f.Setenv(cli.VariableName("state"), "dead") // these are for peek and queue list
	f.Setenv(cli.VariableName("prefix"), "other")
	find := func(flags ...string) []string { return append([]string{"find", "--attribute", "order=4711"}, flags...) }
	f.wantSaid(find(), "cancelled", "first", "search.mails", "ready", "second")
	f.wantSaid(find("--max", "1"), "first There are more jobs")
	f.wantOutput(`"more": true`, find("--max", "1", "-o", "json")...)
	f.wantOutput("JOBS search cancelled 1 search.mails ready 1 total - 2", find("--count")...)
	f.wantOutput("JOBS search.mails ready 1 total - 1", find("--count", "--state", "open")...)
	f.wantOutput("JOBS search.mails ready 1 total - 1", find("--count", "--prefix", "search.")...)
	f.wantOutput("JOBS total - 0", find("--count", "--text", "other")...)
	f.wantFailure(cli.ExitNotFound, "no job", find("--text", "other")...)

	f.wantFailure(cli.ExitUsage, "--prefix: the value is empty", find("--prefix", "")...)
	f.wantFailure(cli.ExitUsage, "--group", find("--group", "")...)
	f.wantFailure(cli.ExitUsage, "--max 0", find("--max", "0")...)
	f.wantFailure(cli.ExitUsage, "--max has no effect", find("--max", "5", "--count")...)
	f.wantFailure(cli.ExitUsage, "--attribute has no effect", find("a-key")...)
	f.useRights("send search")
	f.wantFailure(cli.ExitDenied, "forbidden", find()...)
}

func (f fieldTest) eraseCustomer() {
	f.out("queue", "update", f.name, "--max-schedules", "2")
	for _, group := range []string{"e7", "e8"} {
		f.out("delete", f.name, f.sendKept("finished", "--group", group))
		f.sendKept("delayed", "--group", group, "--delay", "1h")
		f.out("send", "outside", "ready", "--group", group, "--create")
		f.out("schedule", "customer", "set", f.name, group, "--cron", "@yearly", "--body", "1", "--group", group)
	}
	f.Setenv(cli.VariableName("group"), "e8")
	f.wantFailure(cli.ExitUsage, "give --group once", "erase", "--yes")
	f.wantFailure(cli.ExitUsage, "give --group once", "erase", "--yes", "--group", "e7", "--group", "e8")
	f.wantFailure(cli.ExitUsage, "printable", "erase", "--yes", "--group", "")
	f.wantFailure(cli.ExitUsage, "--prefix", "erase", "--yes", "--group", "e7", "--prefix", "")
	f.wantFailure(cli.ExitUsage, "not confirmed", "erase", "--group", "e7")

	said, _, err := typed(f.T, "e7\n", "erase", "--group", "e7", "--prefix", f.name)
	if err != nil || said != "Erased 2 jobs and 1 schedule.\n" {
		f.Errorf("got %q, %v", said, err)
	}
	f.wantOutput(`{ "jobs": 1, "schedules": 0, "kept": [] }`, "erase", "--group", "e7", "--yes", "-o", "json")
	f.wantFailure(cli.ExitNotFound, "no job", "find", "--group", "e7")
	f.wantOutput("total - 3", "find", "--group", "e8", "--count")
	f.wantOutput("BODY e8 @yearly", "schedule", "customer", "list", f.name)
}

func (f fieldTest) eraseKeepsARefund() {
	f.out("queue", "create", "refunds")
	id := f.sendKept("order", "--group", "k7")
	f.runJobs(func(ctx context.Context, d client.Delivery) error {
		_ = d.Do(ctx, "charge", func(context.Context) error { return nil }, client.OnRollback("refunds", client.Message{Body: "17"}))
		return d.Wait(ctx, "approval", time.Hour)
	})
	f.sendKept("mail", "--group", "k7")
	said := f.wantFailure(cli.ExitFailed, "incomplete", "erase", "--group", "k7", "--yes")
	if !strings.Contains(said, "Erased 1 job and") || !strings.Contains(said, id+" ") || !strings.Contains(said, "compensation") {
		f.Errorf("erase prints %q", said)
	}
	f.wantOutput("total - 1", "find", "--group", "k7", "--count")
}

func (f fieldTest) customerSchedules() {
	command := func(verb string, args ...string) []string {
		return slices.Concat([]string{"schedule", "customer", verb, f.name}, args)
	}
	set := func(id string, flags ...string) []string {
		return append(command("set", id, "--cron", "0 9 * * *", "--body", "7"), flags...)
	}
	f.wantFailure(cli.ExitConflict, "max_schedules", set("a/b")...)
	f.out("queue", "update", f.name, "--max-schedules", "5")
	f.wantSaid(set("a/b", "--time-zone", "Asia/Tokyo", "--group", "s1"), "a/b 0 9 * * * Asia/Tokyo", "T00:00:00Z - s1 7")
	f.out(set("zoe", "--group", "s2")...)
	f.wantOutput("customer schedules 2 of 5", "queue", "show", f.name)
	f.wantOutput("BODY zoe", command("list", "zoe")...)
	f.wantOutput("BODY zoe", command("list", "--group", "s2")...)
	f.wantSaid(command("list", "--max", "1"), "s1 7 There are more schedules")

	f.wantFailure(cli.ExitUsage, "--cron is missing", command("set", "a/b", "--body", "7")...)
	f.wantFailure(cli.ExitUsage, "time_zone", set("a/b", "--time-zone", "Tokyo")...)
	f.wantFailure(cli.ExitUsage, "but the time zone is UTC", set("a/b", "--cron", "@daily Asia/Tokyo", "--time-zone", "UTC")...)
	f.wantFailure(cli.ExitUsage, "--group", command("list", "--group", "")...)
	f.wantFailure(cli.ExitUsage, "ID", command("list", "")...)
	f.wantSaid([]string{"queue", "delete", "--prefix", f.name, "--dry-run"}, "2 schedules")
	f.wantFailure(cli.ExitConflict, "schedule", "queue", "delete", f.name, "--if-empty")
	f.out(command("delete", "a/b")...)
	f.wantFailure(cli.ExitNotFound, "no customer schedule a/b", command("delete", "a/b")...)
	f.wantOutput("BODY zoe", command("list")...)
}

func (f fieldTest) plannedTime() {
	f.out("schedule", "create", f.name, "--cron", "@yearly", "--time-zone", "Asia/Tokyo", "--queue", f.name, "--body", "7")
	run := func() string { return strings.TrimSpace(f.out("schedule", "run", f.name)) }
	f.wantSaid([]string{"peek", f.name, run()}, "planned for 20", "+09:00")
	f.wantSaid([]string{"receive", f.name, "--delete"}, "planned for 20", "+09:00")
	run()
	f.out("send", f.name, "unplanned")
	f.wantSaid([]string{"receive", f.name, "--until-empty", "--exec", `echo "[$FASTQUEUE_PLANNED]"`}, "[20", "+09:00] []")

	run()
	f.Setenv(cli.WebhookSecretVariable, "whsec_"+strings.Repeat("A", 32))
	headers := make(chan http.Header, 1)
	application := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header }))
	defer application.Close()
	f.out("receive", f.name, "--until-empty", "--post", application.URL)
	if got := (<-headers).Get("Fastqueue-Planned"); !strings.HasSuffix(got, "+09:00") {
		f.Errorf("the request has the planned time %q", got)
	}
}
