package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestStatusShowsReadinessWithoutALeader has one node that is down and one that can't log anybody
// in.
func TestStatusShowsReadinessWithoutALeader(t *testing.T) {
	noLeader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		if r.URL.Path == "/readyz" {
			w.Write([]byte(`{"reasons":["no leader is known"]}`))
			return
		}
		w.Write([]byte(`{"code":"no_leader","detail":"no leader","outcome":"not_applied"}`))
	}))
	defer noLeader.Close()
	down := "http://" + fixture.FreeAddress(t)
	t.Setenv("FASTQUEUE_PASSWORD", "irrelevant")
	root := newRootCommand()
	var stdout, stderr bytes.Buffer
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs([]string{"cluster", "status", "--username", "admin", "--url", down, "--url", noLeader.URL})
	err := root.ExecuteContext(t.Context())
	if cli.ExitCode(err) != cli.ExitUnavailable {
		t.Errorf("error %v with code %d, want %d", err, cli.ExitCode(err), cli.ExitUnavailable)
	}
	for _, says := range []string{down + "  not reachable", noLeader.URL + "  not ready (503)", "no leader is known"} {
		if !strings.Contains(stderr.String(), says) {
			t.Errorf("%q does not say %q", stderr.String(), says)
		}
	}
	if stdout.Len() > 0 {
		t.Errorf("printed %q, which is no status", stdout.String())
	}
}
