package main

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestSamplesShowTheConfirmations compares the questions of commands with the samples in the
// document.
func TestSamplesShowTheConfirmations(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv(cli.TokenVariable, "t")
	document := regexp.MustCompile(`(?m)^ +`).ReplaceAllString(fixture.RepositoryFile(t, "docs/operations.md"), "") // samples may be indented
	for line, name := range map[string]string{"cluster remove n3": "n3", "queue purge jobs": "jobs"} {
		var asked bytes.Buffer
		root := newRootCommand()
		root.SetArgs(strings.Fields(line))
		root.SetIn(strings.NewReader("no\n"))
		root.SetErr(&asked)
		if err := root.ExecuteContext(t.Context()); cli.ExitCode(err) != cli.ExitUsage {
			t.Errorf("%s, not confirmed: error %v with code %d, want %d", line, err, cli.ExitCode(err), cli.ExitUsage)
		}
		if want := "$ fastqueue " + line + "\n" + asked.String() + name + "\n"; !strings.Contains(document, want) {
			t.Errorf("docs/operations.md does not show\n%s", want)
		}
	}
}
