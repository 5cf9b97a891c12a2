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
