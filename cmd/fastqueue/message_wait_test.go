package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// out returns the output of a command that must succeed.
func (f fieldTest) out(args ...string) string {
	f.Helper()
	stdout, stderr, err := typed(f.T, "", args...)
	if err != nil {
		f.Fatalf("%q: %v\n%s", args, err, stderr)
	}
	return stdout
}

func (f fieldTest) wantOutput(says string, args ...string) {
	f.Helper()
	if got := strings.Join(strings.Fields(f.out(args...)), " "); !strings.Contains(got, says) {
		f.Errorf("%q prints %q, want %q in it", args, got, says)
	}
}

func (f fieldTest) wantFailure(code int, says string, args ...string) (stdout string) {
	f.Helper()
	stdout, _, err := typed(f.T, "", args...)
	wantError(f.T, err, code, says)
	return stdout
}

// sendKept returns the short ID of a new job.
func (f fieldTest) sendKept(body string, flags ...string) string {
	f.Helper()
	return numberOf(strings.TrimSpace(f.out(append([]string{"send", f.name, body, "--keep", "1h"}, flags...)...)))
}

func (f fieldTest) worker(command string) []string {
	return []string{"receive", f.name, "--wait", "20s", "--result", "--exec", command}
}

func (f fieldTest) progress() {
	id, goOn := f.sendKept("x"), filepath.Join(f.TempDir(), "go-on")
	worked := make(chan error)
	go func() {
		_, _, err := typed(f.T, "", f.worker(`echo page 3 >&$FASTQUEUE_PROGRESS_FD; until [ -e '`+goOn+`' ]; do sleep 0.1; done; echo seen`)...)
		worked <- err
	}()
	ctx, cancel := context.WithTimeout(f.Context(), 2*client.DefaultWait)
	defer cancel()
	_, err := f.api.Wait(ctx, f.name, client.ByID(id), client.WaitOptions{OnProgress: func(job client.Peeked) {
		if job.Progress != "" && !cli.FileExists(goOn) {
			f.wantOutput("progress page 3", "peek", f.name, id)
			f.check(os.WriteFile(goOn, nil, 0o600))
		}
	}})
	f.check(err)
	f.check(<-worked)
	f.wantOutput("result seen", "peek", f.name, id)
}

func TestWrongWaitsAndSets(t *testing.T) {
	fixture.WithoutCredentials(t)
	for line, says := range map[string]string{
		"wait jobs": "ID", "wait jobs nightly": "--key", "wait jobs 2f --key k": "--key", "wait jobs 2f --timeout=-1s": "--timeout",
		"send jobs x --wait 0": "positive", "send jobs --lines --wait 1s": "set wait", "send jobs x --wait 1s --keep 0": "--keep 0",
		"send jobs x --keep 31d": "30d", "send jobs x --set=": "--set", "delete jobs --set=": "empty", "receive jobs --result": "--exec",
		"set create s": "--queue", "set create s --queue q --delay 1m": "no body", "set create s x --queue q --body-file f": "only one",
	} {
		_, _, err := typed(t, "", strings.Fields(line)...)
		wantError(t, err, cli.ExitUsage, says)
	}
}

// numberOf returns the short form of an ID, which commands print and accept.
func numberOf(id string) string { return strings.TrimLeft(id, "0-") }
