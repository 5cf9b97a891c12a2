package main

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// useRights gives the next commands an API key with these rights.
func (f fieldTest) useRights(rights ...string) {
	key, err := admin.New(f.api).CreateAPIKey(f.Context(), f.name, rights, 0)
	f.check(err)
	f.Setenv(cli.APIKeyVariable, key.Key)
}

// wantSaid looks for texts in this order in all that a command prints.
func (f fieldTest) wantSaid(args []string, texts ...string) {
	f.Helper()
	stdout, stderr, err := typed(f.T, "", args...)
	f.check(err)
	rest := strings.Join(strings.Fields(stdout+stderr), " ")
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			f.Fatalf("%q prints %q, want %q in it", args, stdout+stderr, texts)
		}
	}
}

// applying returns the command for a file, in which $ stands for the name of the test.
func (f fieldTest) applying(text string, flags ...string) []string {
	file := filepath.Join(f.TempDir(), "file.yaml")
	f.check(os.WriteFile(file, []byte(strings.ReplaceAll(text, "$", f.name)), 0o600))
	return append([]string{"apply", "-f", file}, flags...)
}
