//go:build long

package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestResultsAndSets(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){
		"result":     fieldTest.exactResult,
		"send-wait":  fieldTest.sendAndWait,
		"no-result":  fieldTest.jobsWithoutResult,
		"bad-result": fieldTest.badResults,
		"progress":   fieldTest.progress,
		"set":        fieldTest.setOfJobs,
	})
}

func (f fieldTest) exactResult() {
	for _, body := range []string{"\x1b[2J ä\r\n\n", strings.Repeat("x", client.MaxResultBytes)} {
		id := f.sendKept(body)
		printed := f.out(f.worker("cat")...)
		if stdout, stderr, err := typed(f.T, "", "wait", f.name, id); stdout != body || stderr != "" || printed != "" || err != nil {
			f.Errorf("result %.20q, standard error %q, output of the worker %.20q, error %v; want only %.20q", stdout, stderr, printed, err, body)
		}
	}
	f.wantOutput("finished jobs 2 of", "queue", "show", f.name)
	f.wantOutput("xxx...", "peek", f.name, "--state", "done")
	f.out("send", f.name, "not kept")
	f.wantOutput("not kept", f.worker("cat")...)
}

func (f fieldTest) sendAndWait() {
	f.Setenv(cli.VariableName("wait"), "1")
	id := numberOf(strings.TrimSpace(f.out("send", f.name, "FASTQUEUE_WAIT is for receive")))
	f.wantFailure(cli.ExitUsage, "with --keep", "wait", f.name, id)
	f.out("delete", f.name, id)

	worked := make(chan error)
	go func() {
		_, _, err := typed(f.T, "", f.worker("tr a-z A-Z")...)
		worked <- err
	}()
	if got, _, err := typed(f.T, "", "send", f.name, "hello", "--wait", "1m"); got != "HELLO" || err != nil {
		f.Errorf("result %q, error %v; want HELLO", got, err)
	}
	f.check(<-worked)

	for keepFinished, want := range map[string]string{"0": "kept for 1h", "7d": "kept for 7d"} {
		f.out("queue", "update", f.name, "--keep-finished", keepFinished)
		var sent client.Sent
		f.check(json.Unmarshal([]byte(f.wantFailure(cli.ExitTimeout, "fastqueue wait "+f.name, "send", f.name, "x", "--wait", "10ms", "-o", "json")), &sent))
		f.wantOutput(want, "peek", f.name, sent.MessageID)
	}
}

func (f fieldTest) jobsWithoutResult() {
	id := f.sendKept("x", "--key", "a b")
	url := os.Getenv(cli.VariableName("url"))
	f.wantFailure(cli.ExitTimeout, "fastqueue wait no-result --key 'a b' --url "+url, "wait", f.name, "--key", "a b", "--timeout", "10ms", "--url", url)
	f.out("delete", f.name, id)
	f.wantFailure(cli.ExitCancelled, "cancelled", "wait", f.name, id)
	f.wantFailure(cli.ExitNotFound, "message_not_found", "wait", f.name, "ffffff")

	f.out("queue", "update", f.name, "--max-attempts", "1")
	id = f.sendKept("x")
	f.wantFailure(cli.ExitFailed, "1 of 1", f.worker("echo half; echo no_paper >&2; exit 3")...)
	if stdout := f.wantFailure(cli.ExitDead, "no_paper", "wait", f.name, id); stdout != "" {
		f.Errorf("a dead job has the result %q", stdout)
	}
}

// badResults uses a queue without a limit of attempts.
func (f fieldTest) badResults() {
	for command, says := range map[string]string{"head -c 5000000 /dev/zero": "result too large", `printf '\377'`: "result not valid"} {
		id := f.sendKept("x")
		f.wantFailure(cli.ExitFailed, "1 of 1", f.worker(command)...)
		f.wantFailure(cli.ExitDead, says, "wait", f.name, id, "--timeout", "1m")
		f.wantOutput("attempts 1", "peek", f.name, id)
	}
}

func (f fieldTest) setOfJobs() {
	f.out("set", "create", "import", "--queue", "finish", "--create", "all done")
	f.wantFailure(cli.ExitConflict, "set_exists", "set", "create", "import", "--queue", "finish")
	f.wantFailure(cli.ExitNotFound, "fastqueue set create imprt", "send", f.name, "x", "--set", "imprt")
	first, second := f.sendKept("x", "--set", "import"), f.sendKept("y", "--set", "import")
	f.wantFailure(cli.ExitTimeout, "fastqueue set seal import", "set", "wait", "import", "--timeout", "10ms")
	f.wantOutput("import sealed 2 2", "set", "seal", "import")
	f.out(f.worker("echo $FASTQUEUE_MESSAGE_SET")...)
	f.wantOutput("import", "wait", f.name, first)
	f.wantFailure(cli.ExitTimeout, "1 of 2", "set", "wait", "import", "--timeout", "10ms")
	f.wantOutput(second+" ready", "peek", f.name, "--set", "import")
	f.out("return", f.name, second, "--dead")
	f.wantFailure(cli.ExitDead, "1 dead", "set", "wait", "import")
	f.wantOutput("done 1 dead 1", "set", "show", "import")
	f.wantOutput("import ended 2 0 1 1 0 0 finish sent", "set", "list")
	f.wantOutput("all done", "receive", "finish")

	f.out("set", "create", "undone", "--queue", f.name)
	member := f.sendKept("x", "--set", "undone")
	f.out("set", "delete", "undone", "--cancel")
	f.wantFailure(cli.ExitCancelled, "cancelled", "wait", f.name, member, "--timeout", "1m")
	f.wantFailure(cli.ExitNotFound, "set_not_found", "set", "wait", "undone")
}
