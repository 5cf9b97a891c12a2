package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestRelayNeverPrintsThePassword(t *testing.T) {
	fixture.WithoutCredentials(t)
	for _, line := range []string{
		"--postgres postgres://u:sesame@127.0.0.1:port/db",
		"--postgres postgres://u:sesame%zz@127.0.0.1:1/db",
		"--postgres postgres://u:p@sesame@127.0.0.1:1/db",
		"--postgres postgres://u:1/sesame@127.0.0.1:1/db",
		"--postgres postgres://127.0.0.1:1/db?password=sesame&sslmode=wrong",
		"--postgres postgresql+psycopg://u:sesame@127.0.0.1:1/db?a=b",
		"--postgres postgres://u:sesame@127.0.0.1:1/db --table a.b.c",
		"--postgres postgres://u:sesame@127.0.0.1:1/db --postgres-password-file missing",
		"--postgress=postgres://u:sesame@127.0.0.1:1/db",
		"--url postgres://u:sesame@127.0.0.1:1/db",
		"postgres://u:sesame@127.0.0.1:1/db",
		"",
	} {
		err := run(t.Context(), append([]string{"relay"}, strings.Fields(line)...))
		if cli.ExitCode(err) != cli.ExitUsage || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v", line, err)
		}
	}
	t.Setenv("FASTQUEUE_POSTGRES", "postgres://u:sesame@127.0.0.1:1/db")
	if got := printed(t, "config", "show", "relay"); strings.Contains(got, "sesame") || !strings.Contains(got, "FASTQUEUE_POSTGRES") {
		t.Errorf("config show prints\n%s", got)
	}
}
