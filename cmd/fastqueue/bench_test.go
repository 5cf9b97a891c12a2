package main

import (
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestBenchRejectsWrongFlags(t *testing.T) {
	t.Setenv("FASTQUEUE_ADMIN_PASSWORD", "password")
	nowhere := fixture.FreeAddress(t)
	for _, args := range [][]string{
		{"--mode", "dance"}, {"--callers", "0"}, {"--size", "1"}, {"--duration", "0s"}, {"--rate", "-1"},
		{"--password-file", "/nowhere/at/all"}, {"stray"}, {"--stream", "often"},
	} {
		wantError(t, run(t.Context(), append([]string{"bench", "--url", nowhere}, args...)), cli.ExitUsage, args[0])
	}
	t.Setenv("FASTQUEUE_ADMIN_PASSWORD", "")
	if err := run(t.Context(), []string{"bench", "--url", nowhere}); cli.ExitCode(err) != cli.ExitUnavailable {
		t.Errorf("without a password: %v", err)
	}
}
