package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestTimesOfJobsAreChecked(t *testing.T) {
	fixture.WithoutCredentials(t)
	for flags, want := range map[string]string{
		"--time-limit 1m":                  "--time-limit has no effect without --exec",
		"--job-drain-time 1m":              "--job-drain-time has no effect without --exec",
		"--exec true --time-limit=-1s":     "--time-limit",
		"--exec true --job-drain-time=-1s": "--job-drain-time",
	} {
		err := run(t.Context(), strings.Fields("receive jobs --url http://127.0.0.1:1 "+flags))
		if cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", flags, err, want)
		}
	}
}

func TestFlagsOfPoolsAreChecked(t *testing.T) {
	fixture.WithoutCredentials(t)
	for words, want := range map[string]string{
		"--keep-output":                            "--keep-output has no effect without --exec",
		"--give-up-code 1":                         "--give-up-code has no effect without --exec",
		"--exec true --give-up-code 0":             "use 1 to 255",
		"--exec true --give-up-code 256":           "use 1 to 255",
		"other --follow":                           "several queues need --exec",
		"other --exec true":                        "--follow or --until-empty",
		"other --follow --post http://127.0.0.1:1": "several queues need --exec",
		"other jobs --follow --exec true":          "named twice",
	} {
		_, _, err := typed(t, "", strings.Fields("receive jobs --url http://127.0.0.1:1 "+words)...)
		wantError(t, err, cli.ExitUsage, want)
	}
}

func TestCommandsOfAPool(t *testing.T) {
	runWithOwnQueues(t, map[string]func(fieldTest){"pool": fieldTest.severalQueues, "red": fieldTest.outputOfFailedCommand})
}

func (f fieldTest) severalQueues() {
	id := f.sendKept("x")
	worker := []string{"receive", f.name, "pool-gpu", "--until-empty", "--exec", "echo from $FASTQUEUE_QUEUE"}
	f.wantFailure(cli.ExitNotFound, "--create", worker...)
	f.wantOutput("ready", "peek", f.name, id)
	f.wantOutput("from pool", append(worker, "--create")...)
	f.out("send", f.name, "x")
	f.out("send", "pool-gpu", "x")
	if got := f.out(worker...); got != "from pool\nfrom pool-gpu\n" && got != "from pool-gpu\nfrom pool\n" {
		f.Errorf("the commands print %q", got)
	}
}

// outputOfFailedCommand uses a queue without a limit of attempts.
func (f fieldTest) outputOfFailedCommand() {
	for _, lines := range []int{0, 100_000} { // the second output is too large for a result
		id := f.sendKept("x")
		command := fmt.Sprintf("yes passed | head -n %d; echo FAIL test_login; exit 65", lines)
		printed := f.wantFailure(cli.ExitFailed, "1 of 1", append(f.worker(command), "--give-up-code", "65")...)
		if printed != strings.Repeat("passed\n", lines)+"FAIL test_login\n" {
			f.Errorf("the worker has printed %d bytes that end with %q", len(printed), printed[max(0, len(printed)-30):])
		}
		f.wantFailure(cli.ExitDead, "exit code 65", "wait", f.name, id, "--timeout", "1m")
	}
}

func TestPostFlagsAreChecked(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv(cli.WebhookSecretVariable, "")
	for flags, want := range map[string]string{
		"--post http://127.0.0.1:1":                      "--post needs --follow",
		"--follow --post=":                               "the URL is empty",
		"--follow --post http://127.0.0.1:1":             "give a secret",
		"--follow --post 127.0.0.1:1/hush":               "the URL is not valid",
		"--follow --post http://a:hush%@127.0.0.1:1":     "the URL is not valid",
		"--follow --post http://127.0.0.1:80000/hush":    "the port is not valid",
		"--follow --post http://127.0.0.1:1 --exec true": "--exec does not work with --post",
		"--follow --post http://127.0.0.1:1 --delete":    "--delete does not work with --post",
		"--webhook-secret-file x":                        "no effect without --post",
	} {
		_, _, err := typed(t, "", strings.Fields("receive jobs --url http://127.0.0.1:1 "+flags)...)
		if wantError(t, err, cli.ExitUsage, want); strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%s: the error has a secret: %v", flags, err)
		}
	}
}

// A receive that is interrupted while it waits has nothing to say.
func TestInterruptedReceivePrintsNoError(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv(cli.TokenVariable, "t")
	ctx, interrupt := context.WithCancel(t.Context())
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		_, _ = io.Copy(io.Discard, r.Body) // only then the server notices that the client goes
		<-r.Context().Done()
	}))
	defer node.Close()
	if err := run(ctx, []string{"receive", "jobs", "--wait", "20s", "--url", node.URL}); !cli.IsQuiet(err) || cli.ExitCode(err) != cli.ExitFailed {
		t.Errorf("error %v with code %d; want a quiet one with %d", err, cli.ExitCode(err), cli.ExitFailed)
	}
	if err := run(ctx, []string{"receive", "jobs", "--follow", "--url", node.URL}); err != nil {
		t.Errorf("--follow: %v, want none", err)
	}
}
