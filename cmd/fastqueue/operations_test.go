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

// TestEveryAlertHasARunbook looks in docs/operations.md for an entry with the severity, the cause
// and the fix of each alert.
func TestEveryAlertHasARunbook(t *testing.T) {
	document := fixture.RepositoryFile(t, "docs/operations.md")
	alerts := regexp.MustCompile(`(?s)- alert: (\w+)\s.*?severity: (\w+).*?docs/operations\.md#(\w+)`).
		FindAllStringSubmatch(fixture.RepositoryFile(t, "deploy/prometheus/alerts.yaml"), -1)
	for _, a := range alerts {
		name, severity, anchor := a[1], a[2], a[3]
		if anchor != strings.ToLower(name) {
			t.Errorf("the runbook of %s is %s", name, anchor)
		}
		_, entry, _ := strings.Cut(document, "\n### "+name+"\n")
		entry, _, _ = strings.Cut(entry, "\n### ")
		for _, part := range []string{"- **Symptom (" + severity + "):** ", "- **Cause:** ", "- **Fix:** "} {
			if !strings.Contains(entry, part) {
				t.Errorf("the entry of %s in docs/operations.md has no %q", name, part)
			}
		}
	}
	if documented := strings.Count(document, "\n### FastQueue"); len(alerts) == 0 || documented != len(alerts) {
		t.Errorf("docs/operations.md has entries for %d alerts, and alerts.yaml has %d alerts", documented, len(alerts))
	}
}
