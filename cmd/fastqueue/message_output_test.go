package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestOutputOfCommands(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){
		"streams":  fieldTest.outputOfBothStreams,
		"attempts": fieldTest.outputOfAttempts,
		"flood":    fieldTest.floodOfOutput,
	})
}

func (f fieldTest) outputOfBothStreams() {
	for flag, want := range map[string]struct{ printed, result, output string }{
		"--result=false": {"out\n", "", "out\nerr\n"},
		"--result":       {"", "out\n", "err\n"},
	} {
		id := f.sendKept("x")
		stdout, stderr, err := typed(f.T, "", "receive", f.name, "--wait", "20s", "--exec", "echo out; echo err >&2", "--keep-output", flag)
		if stdout != want.printed || stderr != "err\n" || err != nil {
			f.Errorf("%s: the worker prints %q and %q; error %v", flag, stdout, stderr, err)
		}
		result, output, err := typed(f.T, "", "wait", f.name, id, "--follow")
		if result != want.result || strings.Replace(output, "err\nout\n", "out\nerr\n", 1) != want.output || err != nil {
			f.Errorf("%s: result %q, output %q, error %v", flag, result, output, err)
		}
		f.Setenv(cli.VariableName("follow"), "true") // it is for workers
		if _, output, _ := typed(f.T, "", "wait", f.name, id); output != "" {
			f.Errorf("a wait without --follow prints %q", output)
		}
		f.Setenv(cli.VariableName("follow"), "false")
	}
}

func (f fieldTest) outputOfAttempts() {
	f.out("queue", "update", f.name, "--max-attempts", "2", "--retry-delay", "0")
	f.sendKept("x", "--key", "main")
	f.wantFailure(cli.ExitTimeout, "--key main --follow", "wait", f.name, "--key", "main", "--follow", "--timeout", "10ms")
	f.wantFailure(cli.ExitFailed, "2 of 2", append(f.worker("printf try$FASTQUEUE_RECEIVE_COUNT >&2; exit 1"), "--keep-output", "--max", "2")...)
	_, output, err := typed(f.T, "", "wait", f.name, "--key", "main", "--ended", "--follow")
	if wantError(f.T, err, cli.ExitDead, "try2"); output != "try1\nfastqueue: output of attempt 2\ntry2\n" {
		f.Errorf("the output is %q", output)
	}
}

func (f fieldTest) floodOfOutput() {
	id := f.sendKept("x")
	const lines = 2_000_000
	printed := f.out("receive", f.name, "--wait", "20s", "--keep-output", "--exec", "yes € | head -n 2000000; echo last")
	if printed != strings.Repeat("€\n", lines)+"last\n" {
		f.Errorf("the worker has printed %d bytes", len(printed))
	}
	_, output, err := typed(f.T, "", "wait", f.name, id, "--follow")
	if err != nil || !strings.Contains(output, "of output is missing") || !strings.HasSuffix(output, "€\nlast\n") || strings.Contains(output, "\uFFFD") {
		f.Errorf("the output has %d bytes, and ends with %q; error %v", len(output), output[max(0, len(output)-30):], err)
	}
}
