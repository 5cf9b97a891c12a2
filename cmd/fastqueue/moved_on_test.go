//go:build long

package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestCommandsSpareJobsThatHaveMovedOn(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){
		"failures": fieldTest.retryOfFailures,
		"version":  fieldTest.actionsWithAVersion,
		"question": fieldTest.jobThatComesDueDuringTheQuestion,
		"busy":     fieldTest.jobThatStartsDuringTheQuestion,
		"signs":    fieldTest.agesWithASign,
	})
}

// mixedGroup sends a running, a scheduled and a dead job of the group g.
func (f fieldTest) mixedGroup() (running, scheduled, dead string) {
	running = f.sendKept("running", "--group", "g")
	f.receiptOfNextJob()
	scheduled, dead = f.sendKept("scheduled", "--group", "g", "--delay", "1h"), f.sendKept("dead", "--group", "g")
	f.out("return", f.name, dead, "--dead")
	return running, scheduled, dead
}

func (f fieldTest) wantStates(states map[string]string) {
	f.Helper()
	f.awaitTasks()
	for id, state := range states {
		f.wantOutput("state "+state, "peek", f.name, id)
	}
}

func (f fieldTest) retryOfFailures() {
	running, scheduled, dead := f.mixedGroup()
	for _, flag := range []string{"--worker=w", "--to=other", "--dead"} {
		f.wantFailure(cli.ExitUsage, "add --state", "return", f.name, "--group", "g", flag)
	}
	f.wantFailure(cli.ExitConflict, "this job is leased", "retry", f.name, running)
	f.out("return", f.name, "--group", "g", "--max", "1")
	f.wantStates(map[string]string{running: "leased", scheduled: "delayed", dead: "ready"})

	f.out("return", f.name, running)
	f.out("return", f.name, "--state", "delayed")
	f.wantStates(map[string]string{running: "ready", scheduled: "ready"})
}

func (f fieldTest) actionsWithAVersion() {
	id := f.sendKept("wrong")
	version := func() string {
		job, err := f.api.PeekOne(f.Context(), f.name, client.ByID(id))
		f.check(err)
		return "--if-version=" + job.Version
	}
	before := version()
	f.out("return", f.name, id, "--body", "first", before)
	for _, line := range []string{"return $ --body second", "delete $", "stop $", "signal $ approval"} {
		args := strings.Fields(strings.Replace(line, "$", f.name+" "+id, 1))
		f.wantFailure(cli.ExitConflict, "has moved on", append(args, before)...)
		f.wantFailure(cli.ExitUsage, "--if-version needs a value", append(args, "--if-version=")...)
	}
	for _, command := range []string{"return", "delete", "stop"} {
		f.wantFailure(cli.ExitUsage, "one job", command, f.name, "--state", "any", before)
	}
	f.wantOutput("first", "peek", f.name, id)

	f.out("delete", f.name, id, version())
	cancelled := version()
	f.out("rerun", f.name, id, cancelled)
	f.wantFailure(cli.ExitConflict, "has moved on", "rerun", f.name, id, cancelled)

	f.wantFailure(cli.ExitConflict, "has moved on", "delete", f.name, id, "--ended", cancelled)
	f.out("delete", f.name, id, "--ended", version())
	f.wantFailure(cli.ExitNotFound, "", "peek", f.name, id)
}

// lateAnswer is the input of a user who answers after something has happened.
type lateAnswer struct {
	meanwhile func()
	text      string
}

func (a lateAnswer) Read(p []byte) (int, error) {
	a.meanwhile()
	return copy(p, a.text), io.EOF
}

// confirmAfter runs a command that asks, and returns its question.
func (f fieldTest) confirmAfter(meanwhile func(), args ...string) string {
	var stderr strings.Builder
	root := newRootCommand()
	root.SetArgs(args)
	root.SetIn(lateAnswer{meanwhile, f.name + "\n"})
	root.SetOut(io.Discard)
	root.SetErr(&stderr)
	f.check(root.ExecuteContext(f.Context()))
	return stderr.String()
}

// nextSecond waits until the cluster's times differ from earlier ones, also in whole seconds.
func nextSecond() { time.Sleep(1100 * time.Millisecond) }

func (f fieldTest) jobThatComesDueDuringTheQuestion() {
	for _, command := range []string{"delete", "stop"} {
		reminder, ready := f.sendKept("reminder", "--group", command, "--delay", "1h"), f.sendKept("ready", "--group", command)
		nextSecond()
		question := f.confirmAfter(func() {
			nextSecond()
			f.out("return", f.name, reminder)
		}, command, f.name, "--state", "ready", "--group", command, "--sent-after", "2020-02-03 04:05")
		if !strings.Contains(question, command+" up to 1 job of") || !strings.Contains(question, "sent after 2020-02-03") {
			f.Errorf("the question is %q", question)
		}
		f.wantStates(map[string]string{reminder: "ready", ready: "cancelled"})
	}
}

func (f fieldTest) jobThatStartsDuringTheQuestion() {
	busy, later := f.sendKept("busy", "--group", "g"), ""
	nextSecond()
	f.confirmAfter(func() {
		nextSecond()
		f.receiptOfNextJob()
		later = f.sendKept("later", "--group", "g")
	}, "delete", f.name, "--group", "g")
	f.wantStates(map[string]string{busy: "cancelled", later: "ready"})
}

func (f fieldTest) agesWithASign() {
	for _, command := range []string{"peek", "return", "delete", "stop", "rerun"} {
		for _, flag := range []string{"--sent-before", "--sent-after", "--since-before", "--since-after"} {
			for _, age := range []string{"-30d", "+30d", " -1h", "-PT1H", "-1 hour ago"} {
				f.wantFailure(cli.ExitUsage, "an age has no sign", command, f.name, "--state", "any", flag, age)
			}
		}
	}
}
