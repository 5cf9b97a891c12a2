//go:build long

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestJobsWithKeys(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){
		"replaced":    fieldTest.replacedJobs,
		"ended":       fieldTest.endedJob,
		"finished":    fieldTest.finishedJob,
		"applied":     fieldTest.appliedSchedule,
		"rates":       fieldTest.limitedGroup,
		"until-empty": fieldTest.untilEmpty,
		"post":        fieldTest.postedHistory,
		"processes":   fieldTest.workerProcesses,
	})
}

func (f fieldTest) replacedJobs() {
	f.wantFailure(cli.ExitUsage, "--if-exists needs --key", "send", "never-created", "x", "--create", "--if-exists", "ignore")
	f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "never-created")
	f.wantFailure(cli.ExitUsage, "use ignore, replace, update, once or signal", "send", f.name, "x", "--key", "k", "--if-exists", "keep")
	first := f.sendKept("1", "--key", "k", "--if-exists", "replace")
	second := f.sendKept("2", "--key", "k", "--if-exists", "update")
	f.wantFailure(cli.ExitCancelled, "was replaced by job "+second, "wait", f.name, first)
	f.out("receive", f.name)
	third := f.sendKept("3", "--key", "k", "--if-exists", "replace")
	f.wantOutput("waits for job "+second+" 3", "peek", f.name, "--state", "delayed")
	f.wantOutput("delayed until the lease of job "+second+" ends", "peek", f.name, third)
	f.wantOutput("replaced by job "+third, "peek", f.name, second)
	f.wantOutput("replaced by job "+second, "peek", f.name, "--state", "cancelled", "--sent-after", "1h")
	if got := f.out("peek", f.name, "--sent-after", "2100-01-01 00:00"); got != "" {
		f.Errorf("these were sent in the future: %s", got)
	}
	f.wantFailure(cli.ExitUsage, "--sent-after \"7\": the number has no unit", "delete", f.name, "--sent-after", "7")
	f.wantFailure(cli.ExitUsage, "no message can match", "peek", f.name, "--sent-after", "1h", "--sent-before", "2h")

	f.wantOutput("replaced by job "+second, "peek", f.name, "--state", "cancelled", "--since-after", "1h")
	if got := f.out("peek", f.name, "--state", "cancelled", "--since-before", "1h"); got != "" {
		f.Errorf("these were cancelled an hour ago: %s", got)
	}
	f.wantFailure(cli.ExitUsage, "--since-after is not earlier", "peek", f.name, "--since-after", "1h", "--since-before", "2h")
	f.wantSaid([]string{"peek", f.name, "--text", "acme", "--state", "dead", "--text", "news", "--state", "ready"},
		`--state "dead" has no effect`)
	f.wantOutput("waits for job "+second, "peek", f.name, "--text", "3", "--text", "3")
	if got := f.out("peek", f.name, "--text", "acme", "--text", "3"); got != "" {
		f.Errorf("these lack one of two texts: %s", got)
	}
	if _, said, _ := typed(f.T, "", "peek", f.name, "--group", "a", "--group", "a"); strings.Contains(said, "no effect") {
		f.Errorf("the same value twice gives %q", said)
	}
}

func (f fieldTest) endedJob() {
	id := f.sendKept("x", "--key", "order 1")
	f.out("return", f.name, id, "--dead")
	f.wantOutput(f.name+" "+id+" order 1 dead", "find", "order 1")
	f.wantOutput(f.name+" "+id+" order 1 dead", "find", id)
	f.wantFailure(cli.ExitNotFound, "no job", "find", "order 2")
	f.wantFailure(cli.ExitUsage, "is not a key", "find", "")
	f.wantFailure(cli.ExitNotFound, "also finds a dead or kept job", "peek", f.name, "--key", "order 1")
	f.wantOutput("state dead", "peek", f.name, "--key", "order 1", "--ended")
	f.wantFailure(cli.ExitDead, "is dead", "wait", f.name, "--key", "order 1", "--ended")
	f.wantFailure(cli.ExitUsage, "--ended has no effect without --key", "delete", f.name, "--state", "dead", "--ended")
	f.out("return", f.name, "--key", "order 1", "--ended", "--dead")
	f.out("delete", f.name, "--key", "order 1", "--ended")
	f.wantOutput("0 dead 0", "queue", "show", f.name)
}

func (f fieldTest) finishedJob() {
	id := f.sendKept("x")
	f.out("delete", f.name, id)
	f.wantFailure(cli.ExitNotFound, "is cancelled, and the queue only keeps its record", "retry", f.name, id)
	f.wantNotes([]string{"use --state finished"}, "peek", f.name, "--state", "any")
	f.wantNotes([]string{"No message matches"}, "peek", f.name, "--text", "other")
}

func (f fieldTest) appliedSchedule() {
	file := filepath.Join(f.TempDir(), "file.yaml")
	write := func(queue, message string) {
		f.check(os.WriteFile(file, []byte("queues: [{name: unique, "+queue+"}]\nschedules: [{name: unique, queue: unique, "+
			"cron: '@daily', message: {MessageBody: x, "+message+"}}]"), 0o600))
	}
	const key = "MessageDeduplicationId: k, "
	for _, c := range [][3]string{
		{"rate_period: 0", key, "rate_period"},
		{"", "IfExists: ignore", "Give it a MessageDeduplicationId"},
		{"", key + "IfExists: keep", "ignore, replace, update, once or signal"},
		{"fifo: true", key + "MessageGroupId: g, IfExists: update", "can only be ignore"},
	} {
		write(c[0], c[1])
		f.wantFailure(cli.ExitUsage, c[2], "apply", "-f", file)
		f.wantFailure(cli.ExitNotFound, "not found", "queue", "show", "unique")
	}
	const twoZones = "queues: [{name: $}]\nschedules: [{name: $, queue: $, cron: '@daily Asia/Tokyo', time_zone: UTC, message: {MessageBody: x}}]"
	f.wantFailure(cli.ExitUsage, "but time_zone is UTC", f.applying(twoZones)...)
	write("max_per_period: 5, rate_period: 1h, fresh_attempts: true", key+"IfExists: ignore")
	f.out("apply", "-f", file)
	f.wantOutput("max_per_period: 5 rate_period: 1h fresh_attempts: true", "export")
	f.wantOutput("IfExists: ignore", "export")
}

func (f fieldTest) limitedGroup() {
	f.wantFailure(cli.ExitUsage, "use 1s to 24h", "queue", "update", f.name, "--rate-period", "0")
	f.out("queue", "update", f.name, "--max-per-period-per-group", "1", "--rate-period", "1h")
	f.wantOutput("max per period per group 1 in 1h", "queue", "show", f.name)
	for range 2 {
		f.out("send", f.name, "x", "--group", "g")
	}
	f.out("receive", f.name)
	f.wantOutput("LIMITED UNTIL g 1 1", "queue", "groups", f.name)
	if _, says, err := typed(f.T, "", "receive", f.name); err != nil || !strings.Contains(says, "has reached a limit") {
		f.Errorf("a receive says %q, %v", says, err)
	}
}

func (f fieldTest) untilEmpty() {
	f.wantFailure(cli.ExitUsage, "no effect without --exec", "receive", f.name, "--until-empty")
	f.wantFailure(cli.ExitUsage, "--follow does not work", "receive", f.name, "--until-empty", "--exec", "true", "--follow")
	f.out("queue", "update", f.name, "--max-attempts", "2", "--retry-delay", "0")
	f.out("send", f.name, "x")
	f.out("send", f.name, "later", "--delay", "1h")
	const job = `echo "[$FASTQUEUE_LAST_ATTEMPT|$FASTQUEUE_LAST_ERROR]"; printf 'no\0!' >&2; test "$FASTQUEUE_LAST_ATTEMPT"`
	got := f.wantFailure(cli.ExitPartly, "1 of 2 commands failed", "receive", f.name, "--until-empty", "--exec", job)
	if got != "[|]\n[true|no?! (exit code 1)]\n" {
		f.Errorf("the commands printed %q", got)
	}
	f.out("receive", f.name, "--until-empty", "--exec", "false")
}

func (f fieldTest) postedHistory() {
	f.Setenv(cli.WebhookSecretVariable, "whsec_"+strings.Repeat("A", 32))
	f.out("queue", "update", f.name, "--max-attempts", "2", "--retry-delay", "0")
	first := f.receiveOne(client.Message{Body: "x"})
	f.out("return", f.name, first.ReceiptHandle, "--error", "größe: 1\n+2")
	headers := make(chan http.Header, 1)
	application := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header }))
	defer application.Close()
	f.out("receive", f.name, "--until-empty", "--post", application.URL)
	if h := <-headers; h.Get("Fastqueue-Last-Attempt") != "true" || h.Get("Fastqueue-Last-Error") != "gr%C3%B6%C3%9Fe%3A%201%20%2B2" {
		f.Errorf("the headers are %v", h)
	}
}

func (f fieldTest) workerProcesses() {
	go func() { _ = f.api.Work(f.Context(), f.name, client.WorkerOptions{Concurrency: 3}, nil) }() // it ends with the test, and gets no job
	for began := time.Now(); !strings.Contains(f.out("queue", "workers"), f.name) && time.Since(began) < time.Minute; {
		time.Sleep(10 * time.Millisecond)
	}
	f.wantOutput("0 3 "+f.name, "queue", "workers")
}
