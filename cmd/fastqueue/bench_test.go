package main

import (
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestBenchRejectsWrongFlags(t *testing.T) {
	t.Setenv("FASTQUEUE_ADMIN_PASSWORD", "password")
	for _, args := range [][]string{
		{"--mode", "dance"}, {"--callers", "0"}, {"--size", "1"}, {"--duration", "0s"}, {"--rate", "-1"}, {"--password-file", "/nowhere/at/all"}, {"stray"},
		{"--stream", "often"},
	} {
		if err := run(t.Context(), append([]string{"bench"}, args...)); err == nil {
			t.Errorf("bench %v was accepted", args)
		}
	}
	t.Setenv("FASTQUEUE_ADMIN_PASSWORD", "")
	if err := run(t.Context(), []string{"bench", "--url", fixture.FreeAddress(t)}); cli.ExitCode(err) != cli.ExitUnavailable {
		t.Errorf("without a password: %v", err)
	}
}
