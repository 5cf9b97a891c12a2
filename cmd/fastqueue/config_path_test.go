package main

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func resolveVariable(cmd *cobra.Command, flag, value string) error {
	c := cli.Configuration{Lookup: func(name string) (string, bool) { return value, name == cli.VariableName(flag) }}
	return c.Resolve(cmd)
}

// An environment file can leave quotes and comments in a value.
func TestStrayTextInPathsOfVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, tc := range []struct{ command, flag string }{
		{"serve", "data-dir"}, {"serve", "backup-to"}, {"serve", "cpu-profile"}, {"serve", "tls-cert"}, {"serve", "kubernetes-credentials"},
		{"restore", "data-dir"}, {"dev", "data-dir"}, {"queue list", "password-file"},
	} {
		for _, value := range []string{`"/data"`, `'/data'`, "/data # the disk", "/data\t#disk\r\n", "# unset", "$HOME/data", "/srv/${ENV}/data", "$(pwd)/data", "/srv/$(ENV)/data", "/data ", ` "/data"`, "s3://bucket/prefix # daily"} {
			err := resolveVariable(command(t, tc.command), tc.flag, value)
			if err == nil || !strings.Contains(err.Error(), cli.VariableName(tc.flag)) || !strings.Contains(err.Error(), "remove the quotes") {
				t.Errorf("%s with %s=%s: %v, want a refusal", tc.command, cli.VariableName(tc.flag), value, err)
			}
		}
	}

	for _, existing := range []string{`"old"`, "old # disk"} {
		if err := os.Mkdir(existing, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, value := range []string{`"old"`, "old # disk", "/disk#2", "/my data", "/ada's"} {
		cmd := command(t, "serve")
		if err := resolveVariable(cmd, "data-dir", value); err != nil || cmd.Flag("data-dir").Value.String() != value {
			t.Errorf("the path %s has become %s: %v", value, cmd.Flag("data-dir").Value, err)
		}
	}

	typed := command(t, "serve")
	if err := typed.Flags().Set("data-dir", "new # disk"); err != nil {
		t.Fatal(err)
	}
	if err := resolveVariable(typed, "node-name", `"n1" # no path`); err != nil {
		t.Errorf("a typed path and another variable: %v", err)
	}
}
