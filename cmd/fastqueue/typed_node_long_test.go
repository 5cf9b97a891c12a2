//go:build long

package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestWhatUsersType runs commands against a real node.
func TestWhatUsersType(t *testing.T) {
	n := startFieldNode(t)
	for name, try := range map[string]func(fieldTest){
		"lines": fieldTest.savedLines, "body": fieldTest.savedBody, "full": fieldTest.fullQueue, "at": fieldTest.sendAt,
		"update": fieldTest.updateOnlyTyped, "keys": fieldTest.savedKeys, "labels": fieldTest.labels, "task": fieldTest.cancelledTask,
		"retry": fieldTest.longRetryDelay, "unmatched": fieldTest.taskWithoutMessages,
	} {
		t.Run(name, func(t *testing.T) { try(fieldTest{t, n, name}) })
	}
}

// takeBodies returns the bodies in the queue of the test, and purges it.
func (f fieldTest) takeBodies() (bodies []string) {
	for m, err := range f.api.Peek(f.Context(), f.name, client.Filter{}) {
		f.check(err)
		bodies = append(bodies, m.Body)
	}
	f.done(f.api.PurgeQueue(f.Context(), f.name))
	return bodies
}

func (f fieldTest) savedLines() {
	const lines = "zoë\n \n{\"a\": 1}\n"
	for _, file := range []string{lines, fixture.FromNotepad(lines), fixture.FromPowerShell(lines)} {
		f.command(file, "send", f.name, "--lines", "--create")
		if got := f.takeBodies(); !slices.Equal(got, []string{"zoë", `{"a": 1}`}) {
			f.Errorf("%q gives the jobs %q", file, got)
		}
	}
	for file, says := range map[string]string{
		fixture.FromPowerShell("one\ntwo\n")[2:]: "not as UTF-16",
		"zo\xeb\n":                               "line 1 is not UTF-8 text: save it as UTF-8",
		"one\rtwo\r":                             "line 1 is ended by a carriage return",
	} {
		_, _, err := typed(f.T, file, "send", f.name, "--lines")
		wantError(f.T, err, cli.ExitUsage, says)
	}
	if _, stderr, err := typed(f.T, "a\rb\nc\rd\n", "send", f.name, "--lines"); err != nil || strings.Count(stderr, "carriage return") != 1 {
		f.Errorf("warning %q, error %v", stderr, err)
	}
	if got := f.takeBodies(); !slices.Equal(got, []string{"a\rb", "c\rd"}) {
		f.Errorf("the jobs are %q", got)
	}
	for file, says := range map[string]string{"[\n  1\n]\n": "formatted JSON", "\r\n": "no lines"} {
		if _, stderr, err := typed(f.T, file, "send", f.name, "--lines"); err != nil || !strings.Contains(stderr, says) {
			f.Errorf("%q: warning %q, error %v", file, stderr, err)
		}
	}
}

func (f fieldTest) savedBody() {
	for body, says := range map[string]string{fixture.FromNotepad("{}\n"): "byte-order mark", fixture.FromPowerShell("{}")[2:]: "UTF-16"} {
		_, stderr, err := typed(f.T, body, "send", f.name, "--create")
		if got := f.takeBodies(); err != nil || !strings.Contains(stderr, says) || !slices.Equal(got, []string{body}) {
			f.Errorf("%q is stored as %q, with the warning %q and the error %v", body, got, stderr, err)
		}
	}
	_, _, err := typed(f.T, fixture.FromPowerShell("{}"), "send", f.name)
	wantError(f.T, err, cli.ExitUsage, "UTF-16")
}

func (f fieldTest) fullQueue() {
	f.command("", "send", f.name, "first", "--create")
	if q, err := f.api.Queue(f.Context(), f.name); err != nil || q.MaxLength != 100_000_000 {
		f.Errorf("--create gives a queue for %d messages, %v", q.MaxLength, err)
	}
	f.command("", "queue", "update", f.name, "--max-length", "11", "--max-message-bytes", "1K")
	_, _, err := typed(f.T, "a\n"+strings.Repeat("b", 2000)+"\nc\n", "send", f.name, "--lines")
	wantError(f.T, err, cli.ExitPartly, "Lines that were sent: 2. Not sent: line 2, and any after line 3")
	_, _, err = typed(f.T, strings.Repeat("job\n", 2500), "send", f.name, "--lines")
	wantError(f.T, err, cli.ExitPartly, "Lines that were sent: 8. Not sent: line 9 and all later ones")
}

func (f fieldTest) sendAt() {
	f.Setenv("FASTQUEUE_DELAY", "10m")
	at := time.Now().AddDate(1, 0, 0).Truncate(time.Minute)
	f.command("", "send", f.name, "later", "--create", "--at", at.UTC().Format("2006-01-02 15:04 UTC"))
	m, err := cli.Collect(f.api.Peek(f.Context(), f.name, client.Filter{}))
	f.check(err)
	if len(m) != 1 || m[0].Until == nil || m[0].Until.Sub(at).Abs() > 2*time.Second {
		f.Errorf("%+v, want a message that is ready at %s", m, at)
	}
	for flags, says := range map[string]string{"--at=2001-01-01": "past", "--at=9999-01-01": "3650d", "--at=": "such as", "--at=10:00 --delay=5": "only one"} {
		_, _, err := typed(f.T, "x", append([]string{"send", f.name}, strings.Fields(flags)...)...)
		wantError(f.T, err, cli.ExitUsage, says)
	}
}

func (f fieldTest) updateOnlyTyped() {
	f.command("", "queue", "create", f.name)
	f.command("", "schedule", "create", f.name, "--cron", rarely, "--queue", f.name, "--body", "old")
	f.Setenv("FASTQUEUE_QUEUE", "another")
	f.Setenv(cli.ConfigVariable, fixture.WriteConfig(f.T, "max-attempts: 3\ndelay: 10m\nremove-tag: team\n"))
	f.command("", "queue", "update", f.name, "--max-length", "500")
	if q, err := f.api.Queue(f.Context(), f.name); err != nil || q.MaxLength != 500 || q.MaxAttempts != 0 || q.Delay != 0 {
		f.Errorf("%+v, %v", q, err)
	}
	_, stderr, err := typed(f.T, "", "schedule", "update", f.name, "--body", "new")
	if err != nil || !strings.Contains(stderr, "FASTQUEUE_QUEUE has no effect") {
		f.Errorf("warning %q, error %v", stderr, err)
	}
	if s, err := f.api.Schedule(f.Context(), f.name); err != nil || s.Queue != f.name || s.Message.Body != "new" || s.Message.Delay != 0 {
		f.Errorf("%+v, %v", s, err)
	}
	f.Setenv("FASTQUEUE_EXPIRES_IN_DAYS", "1")
	_, _, err = typed(f.T, "", "auth", "api-key", "update", "1")
	wantError(f.T, err, cli.ExitUsage, "nothing to change")
}

func (f fieldTest) cancelledTask() {
	f.command(strings.Repeat("job\n", 100), "send", f.name, "--create", "--lines")
	f.command("", "queue", "create", "target")
	f.command("", "return", f.name, "--state", "ready", "--to", "target", "--per-second", "5")
	f.command("", "queue", "delete", "target", "--yes")
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		stdout, stderr, err := typed(f.T, "", "task", "list", f.name)
		if strings.Contains(stderr, "there is no queue target") {
			return
		} else if err != nil || time.Now().After(deadline) {
			f.Fatalf("%s%s%v", stdout, stderr, err)
		}
	}
}

func (f fieldTest) taskWithoutMessages() {
	f.command("", "send", f.name, "job", "--create")
	for _, c := range []struct {
		command []string
		isEmpty bool
	}{
		{[]string{"return", f.name, "--state", "dead"}, true},
		{[]string{"delete", f.name, "--text", "other", "--yes"}, true},
		{[]string{"delete", f.name, "--text", "job", "--yes"}, false},
	} {
		_, stderr, err := typed(f.T, "", c.command...)
		if err != nil || strings.Contains(stderr, "No message matches") != c.isEmpty {
			f.Errorf("%v: %s%v", c.command, stderr, err)
		}
	}
}

func (f fieldTest) savedKeys() {
	key := os.Getenv(cli.APIKeyVariable)
	for _, saved := range []string{key + "\n", key + "\r", " " + key + " \n \n", fixture.FromNotepad(key + "\n")} {
		f.Setenv(cli.APIKeyVariable, saved)
		f.command("", "queue", "list")
		f.command("", "queue", "list", "--api-key-file", fixture.SecretFile(f.T, "key", saved))
	}
	f.command("", "queue", "list", "--api-key-file", fixture.WriteConfig(f.T, fixture.FromPowerShell(key+"\n")))
	token, err := f.api.Token(f.Context())
	f.check(err)
	f.Setenv(cli.APIKeyVariable, "\r")
	f.Setenv(cli.TokenVariable, token+"\r\n")
	f.command("", "queue", "list")
}

func (f fieldTest) longRetryDelay() {
	const file = "queues:\n  - name: retry\n    retry_delay: "
	for _, step := range []struct {
		command, file   string
		longest         int64
		warns, exported bool
	}{
		{"queue create retry --retry-delay 30m --max-retry-delay 5m", "", 300, true, true},
		{"queue show retry", "", 300, true, true},
		{"apply -f -", file + "1h\n    max_retry_delay: 5m", 300, true, true},
		{"apply -f -", file + "1h", 3_600, false, false},
		{"queue update retry --retry-delay 2h", "", 7_200, false, false},
		{"queue update retry --max-retry-delay 1h", "", 3_600, true, true},
		{"apply -f -", file + "5s", 300, false, false},
	} {
		_, stderr, err := typed(f.T, step.file, strings.Fields(step.command)...)
		f.check(err)
		q, err := f.api.Queue(f.Context(), f.name)
		f.check(err)
		exported, _, err := typed(f.T, "", "export")
		f.check(err)
		_, exported, _ = strings.Cut(exported, "name: retry\n")
		exported, _, _ = strings.Cut(exported, "name:")
		if q.MaxRetryDelay != step.longest || strings.Contains(stderr, "cuts retry_delay") != step.warns ||
			strings.Contains(exported, "max_retry_delay") != step.exported {
			f.Errorf("%+v: max_retry_delay is %d, with the warning %q and the export %q", step, q.MaxRetryDelay, stderr, exported)
		}
	}
}

func TestPasswordsAsSaved(t *testing.T) {
	const password = "grüne Wiese 7 "
	f := fieldTest{T: t, fieldNode: startFieldNode(t)}
	token, err := f.api.Token(t.Context())
	f.check(err)
	t.Setenv(cli.APIKeyVariable, "")
	t.Setenv(cli.TokenVariable, token)
	f.command("", "auth", "create", "ada", "--new-password-file", fixture.WriteConfig(t, fixture.FromNotepad(password+"\n")))
	t.Setenv(cli.NewPasswordVariable, password+"\r\n")
	f.command("", "auth", "create", "bob")
	for _, user := range []string{"ada", "bob"} {
		for _, saved := range []string{password, password + "\n", fixture.FromNotepad(password + "\n\n")} {
			t.Setenv(cli.PasswordVariable, saved)
			f.command("", "queue", "list", "--username", user)
			f.command("", "queue", "list", "--username", user, "--password-file", fixture.WriteConfig(t, saved))
		}
	}
	f.command("", "queue", "list", "--username", "ada", "--password-file", fixture.WriteConfig(t, fixture.FromPowerShell(password+"\n")))
}
