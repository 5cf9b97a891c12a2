package main

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// tableRows returns the cells of all rows of tables in a document that begin with a text in
// backquotes.
func tableRows(document string) [][]string {
	var rows [][]string
	for line := range strings.Lines(document) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "| `") || !strings.HasSuffix(line, " |") {
			continue
		}
		cells := strings.Split(line[1:len(line)-1], "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		rows = append(rows, cells)
	}
	return rows
}

// section is the part of docs/reference.md under a heading of the second level.
func section(t *testing.T, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(fixture.RepositoryFile(t, "docs/reference.md"), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("docs/reference.md has no section %q", heading)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// TestLimitsAreDocumented compares the table of limits with the source.
func TestLimitsAreDocumented(t *testing.T) {
	want := map[string]string{}
	for prefix, limits := range map[string]constants{"": constantsOf(t, "fsm/limits.go"), "HTTP ": httpLimits(t)} {
		for name := range limits {
			want[prefix+name] = limits.shown(t, name)
		}
	}
	have := map[string]string{}
	for _, row := range tableRows(section(t, "Limits")) {
		have[strings.Trim(row[0], "`")] = row[1]
	}
	compareTables(t, have, want)
}

// TestQueueSettingsAreDocumented compares the table of queue settings with the source. Each setting
// needs a flag, too.
func TestQueueSettingsAreDocumented(t *testing.T) {
	create, _, err := newQueueCommand().Find([]string{"create"})
	if err != nil {
		t.Fatal(err)
	}
	have, want := map[string]string{}, map[string]string{}
	for _, row := range tableRows(section(t, "Queue settings")) {
		have[strings.Trim(row[0], "`")] = strings.Join(row[1:4], " | ")
	}
	for _, s := range fsm.QueueSettings {
		want[s.Name] = strings.Join([]string{thousands(s.Min), thousands(s.Max), thousands(s.Default)}, " | ")
		if s.Switch {
			want[s.Name] = "false | true | false"
		}
		if flag := strings.ReplaceAll(s.Name, "_", "-"); create.Flag(flag) == nil && s.Name != "paused" {
			t.Errorf("queue create has no flag --%s", flag)
		}
	}
	compareTables(t, have, want)
}

// shown is a limit as the document writes it.
func (c constants) shown(t *testing.T, name string) string {
	t.Helper()
	n := c.number(t, name)
	switch {
	case c.isTime(name):
		return documentedTime(time.Duration(n))
	case strings.Contains(name, "Bytes") && n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	case strings.Contains(name, "Bytes") && n%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", n>>10)
	case strings.Contains(name, "Bytes"):
		return fmt.Sprintf("%d bytes", n)
	}
	return thousands(n)
}

// thousands writes a number with commas.
func thousands(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func documentedTime(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d%day == 0:
		return fmt.Sprintf("%d days", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", d/time.Second)
}

// compareTables wants a table of the document to say what the program says, no more and no less.
func compareTables(t *testing.T, have, want map[string]string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got, ok := have[name]; !ok {
			t.Errorf("docs/reference.md lacks a row for %s (%s)", name, want[name])
		} else if got != want[name] {
			t.Errorf("docs/reference.md says %q of %s, it is %q", got, name, want[name])
		}
	}
	for name := range have {
		if _, ok := want[name]; !ok {
			t.Errorf("docs/reference.md has a row for %s, which does not exist", name)
		}
	}
}

// TestFlagsAreDocumented compares the tables of flags with the commands. A row applies to its commands and to their
// subcommands.
func TestFlagsAreDocumented(t *testing.T) {
	type row struct{ flag, command, value, help string }
	unused := map[row]bool{}
	for _, cells := range tableRows(section(t, "Flags and variables")) {
		if flag := strings.Trim(cells[0], "`"); strings.HasPrefix(flag, "--") {
			for command := range strings.SplitSeq(cells[1], ", ") {
				unused[row{flag, command, strings.Trim(cells[2], "`"), cells[3]}] = true
			}
		}
	}
	rows := slices.Collect(maps.Keys(unused))
	for _, cmd := range allCommands(newRootCommand()) {
		if !hasSettings(cmd) {
			continue
		}
		command := strings.TrimPrefix(cmd.CommandPath(), "fastqueue ")
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden || f.Name == "help" || f.Name == "version" {
				return
			}
			found := false
			for _, r := range rows {
				if strings.HasPrefix(command+" ", r.command+" ") && r == (row{"--" + f.Name, r.command, documentedDefault(f), f.Usage}) {
					found = true
					delete(unused, r)
				}
			}
			if !found {
				t.Errorf("docs/reference.md does not have this row:\n| `--%s` | %s | `%s` | %s |", f.Name, command, documentedDefault(f), f.Usage)
			}
		})
	}
	for r := range unused {
		t.Errorf("docs/reference.md has a row for %s of %s that no command has", r.flag, r.command)
	}
}

// documentedDefault is the default of a flag as the document writes it.
func documentedDefault(f *pflag.Flag) string {
	switch f.DefValue {
	case "", "[]":
		return ""
	}
	return strings.Trim(f.DefValue, "[]")
}

// TestSecretsAndExitCodesAreDocumented looks for every secret variable and every exit code.
func TestSecretsAndExitCodesAreDocumented(t *testing.T) {
	flags := section(t, "Flags and variables")
	for _, name := range append(secretVariables(), configVariable) {
		if !strings.Contains(flags, "`"+name+"`") {
			t.Errorf("docs/reference.md does not explain %s", name)
		}
	}
	want, have := map[string]string{}, map[string]string{}
	for _, m := range exitMeanings() {
		want[strconv.Itoa(m.code)] = m.meaning
	}
	for _, row := range tableRows(section(t, "Exit codes")) {
		have[strings.Trim(row[0], "`")] = row[1]
	}
	compareTables(t, have, want)
}

// TestSamplesShowTheConfirmations compares the questions of commands with the samples in the
// document.
func TestSamplesShowTheConfirmations(t *testing.T) {
	withoutCredentials(t)
	t.Setenv(tokenVariable, "t")
	document := regexp.MustCompile(`(?m)^ +`).ReplaceAllString(fixture.RepositoryFile(t, "docs/operations.md"), "") // samples may be indented
	for line, name := range map[string]string{"cluster remove n3": "n3", "queue purge jobs": "jobs"} {
		var asked bytes.Buffer
		root := newRootCommand()
		root.SetArgs(strings.Fields(line))
		root.SetIn(strings.NewReader("no\n"))
		root.SetErr(&asked)
		if err := root.ExecuteContext(t.Context()); exitCode(err) != exitUsage {
			t.Errorf("%s, not confirmed: error %v with code %d, want %d", line, err, exitCode(err), exitUsage)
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
