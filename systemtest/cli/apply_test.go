//go:build long || system

package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	firstKey  = "fqk_Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmE"
	secondKey = "fqk_Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmI" // only the end differs
)

// applier runs apply at a new node.
type applier struct {
	*harness.Shell
	api *client.Client
}

func newApplier(t *testing.T) *applier {
	c := harness.StartCluster(t, 1)
	a := &applier{harness.NewShell(t, c.Members[0]), c.Client(0)}
	a.Env = append(a.Env, "FASTQUEUE_TOKEN="+c.Token())
	return a
}

// with returns an applier that has more variables.
func (a *applier) with(env ...string) *applier {
	s := *a.Shell
	s.Env = append(s.Env[:len(s.Env):len(s.Env)], env...)
	return &applier{&s, a.api}
}

// apply applies a file. Its output must be want, and standard error must contain the notes.
func (a *applier) apply(file, flag, want string, notes ...string) {
	a.T.Helper()
	got := a.Run(file, append([]string{"apply", "-f", "-"}, strings.Fields(flag)...)...)
	if got.Code != 0 || strings.TrimSpace(got.Stdout) != want {
		a.T.Fatalf("exit code %d:\n%s%s\nwant\n%s", got.Code, got.Stdout, got.Stderr, want)
	}
	a.says(got, notes)
}

func (a *applier) rejects(file string, code int, problems ...string) {
	a.T.Helper()
	got := a.Run(file, "apply", "-f", "-")
	if got.Code != code || got.Stdout != "" {
		a.T.Errorf("exit code %d, want %d:\n%s%s", got.Code, code, got.Stdout, got.Stderr)
	}
	a.says(got, problems)
}

func (a *applier) says(got harness.CommandResult, texts []string) {
	a.T.Helper()
	for _, text := range texts {
		if !strings.Contains(got.Stderr, text) {
			a.T.Errorf("%q is missing in\n%s", text, got.Stderr)
		}
	}
	if all := got.Stdout + got.Stderr; strings.Contains(all, firstKey[4:20]) || strings.Contains(all, "hunter2") {
		a.T.Errorf("a secret is in\n%s", all)
	}
}

// TestApplyPage runs the commands of docs/apply.md and compares their output with the page.
func TestApplyPage(t *testing.T) {
	t.Parallel()
	p := harness.OpenPage(t, "docs/apply.md")
	script, want := "cd "+t.TempDir()+"\n", ""
	for _, b := range p.Blocks {
		if b.Language == "sh" {
			script += b.Text + "\n"
		} else {
			want += b.Text + "\n"
		}
	}
	p.Compare(p.Bash(script), strings.TrimSpace(want))
	if !strings.Contains(want, "delete queue") {
		t.Errorf("the page shows only\n%s", want)
	}
}

// TestExportGivesTheSameCluster applies a file that has every field, and expects the same file from export.
func TestExportGivesTheSameCluster(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("testdata/apply_everything.yaml")
	must(t, err)
	file, a := string(b), newApplier(t)
	a.with("API_KEY_WORKER_1="+firstKey+"\r\n", "PASSWORD_ADA=hunter2 hunter2").apply(file, "",
		"create queue 1e3\ncreate queue dead.fifo\ncreate queue orders.fifo\ncreate schedule true\ncreate user ada\ncreate API key worker 1")
	if got := a.OK("export"); got != file {
		t.Errorf("export writes\n%s", got)
	}
	a.apply(file, "--prune --dry-run", "", "Nothing to change") // also without the secrets
	a.with("FASTQUEUE_USERNAME=ada", "FASTQUEUE_PASSWORD=hunter2 hunter2").apply("{}", "", "")

	// Missing settings get their defaults, but pauses stay.
	got := a.Run("queues: [{name: 1e3}, {name: dead.fifo, fifo: true}, {name: orders.fifo, fifo: true}]\n"+
		"schedules: [{name: 'true', queue: 1e3, cron: 0 2 * * *, message: {MessageBody: b}}]", "apply", "-f", "-")
	a.says(got, []string{"The queue 1e3 stays paused", "The schedule true stays paused"})
	const want = `queues:
  - name: "1e3"
    paused: true
  - name: dead.fifo
    fifo: true
  - name: orders.fifo
    fifo: true
schedules:
  - name: "true"
    queue: "1e3"
    cron: "0 2 * * *"
    paused: true
    message:
      MessageBody: b
`
	if got := a.with("FASTQUEUE_API_KEY=" + firstKey).OK("export"); got != want {
		t.Errorf("export writes\n%s", got)
	}
}

func TestApplyQueues(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	a.apply("queues: [{name: a, dead_letter_queue: b}, {name: b}]", "", "create queue b\ncreate queue a")
	a.apply("queues: [{name: b, dead_letter_queue: a}, {name: a}]", "",
		"update queue a\n  dead_letter_queue: \"b\" -> \"\"\nupdate queue b\n  dead_letter_queue: \"\" -> \"a\"")

	before := a.OK("export")
	a.rejects(`queues:
  - name: fine
  - {name: a, dead_letter_queue: b}
  - {name: c, dead_letter_queue: typo}
  - {name: d, fifo: true, dead_letter_queue: fine}
schedules:
  - {name: s, queue: typo, cron: 0 2 * * *, message: {MessageBody: m}}
  - {name: t, queue: d, cron: 0 2 * * *, message: {MessageBody: m}}
users:
  - {username: admin, can: []}
  - {username: ada, can: [], password_env: hunter2hunter2}
  - {username: bob, can: [], password_file: hunter2hunter2}
`, harness.ExitUsage, ":3: the dead-letter queues form a circle: a -> b -> a", ":4: there is no queue typo", ":5: the queue d and its",
		":7: there is no queue typo", ":8: the queue d rejects", ":10: admin is the caller", ":11: the new user ada", ":12: the new user bob")
	a.rejects("queues:\n  - name: fine\n  - name: a\n    fifo: true", harness.ExitUsage, ":4: the queue a exists with fifo: false")
	a.rejects("queues: [{name: fine, max_atempts: 1}]", harness.ExitUsage, `did you mean "max_attempts"`)
	if after := a.OK("export"); after != before {
		t.Errorf("rejected files have left\n%s", after)
	}

	a.apply("queues: [{name: empty}, {name: planned}, {name: shop.celery.results}]\n"+
		"schedules: [{name: s, queue: planned, cron: 0 0 29 2 *, message: {MessageBody: m}}]", "",
		"create queue empty\ncreate queue planned\ncreate queue shop.celery.results\ncreate schedule s")
	a.OK("send", "b", "hello")
	a.Refused(harness.ExitConflict, "queue_not_empty", "queue", "delete", "b", "--if-empty")
	a.apply("queues: []", "", "")
	a.apply("queues: []", "--prune", "delete queue empty", "it has messages (1)", "dead-letter queue of b", "schedule s sends", "Celery")
	a.apply("{queues: [], schedules: [], users: []}", "--prune", "delete schedule s\ndelete queue planned", "it is the caller")
}

func TestApplyAPIKeys(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	const file = "api_keys: [{name: ci, can: [manage a*, look *], key_env: CI_KEY}]"
	a.rejects(file, harness.ExitUsage, "the variable CI_KEY is not set")
	a.with("CI_KEY="+firstKey[:40]).rejects(file, harness.ExitUsage, "openssl rand")
	a.with("CI_KEY="+firstKey).apply(file, "", "create API key ci")
	a.with("CI_KEY="+firstKey).apply(file, "--prune", "")
	a.with("CI_KEY="+firstKey).rejects(strings.Replace(file, "ci", "renamed", 1), harness.ExitUsage, "the same secret as ci")
	a.with("CI_KEY="+secondKey).apply(file, "", "replace API key ci\n  the secret changes, and the old one stops working")
	a.with("FASTQUEUE_API_KEY="+firstKey).rejects("queues: []", harness.ExitDenied)

	team := a.with("FASTQUEUE_API_KEY=" + secondKey)
	a.OK("queue", "create", "other")
	team.rejects(file, harness.ExitDenied, "only admins")
	team.rejects("queues: [{name: a}, {name: b}]", harness.ExitDenied, `"manage b"`)
	team.apply("queues: [{name: a}]", "--prune", "create queue a")

	expiring := strings.Replace(file, "}", ", expires_in_days: 30}", 1)
	a.apply(expiring, "", "update API key ci\n  expires_in_days: 0 -> 30")
	a.apply(expiring, "", "")

	twin, err := admin.New(a.api).CreateAPIKeyWith(t.Context(), "ci", admin.APIKeySettings{Can: []string{"backup"}})
	must(t, err)
	a.with("CI_KEY="+firstKey).rejects(expiring, harness.ExitUsage, "2 API keys have the name ci")
	a.with("CI_KEY="+secondKey).apply(expiring, "", "", "stays as it is")
	a.with("CI_KEY="+secondKey).apply(expiring, "--prune", "delete API key ci\n  ID "+twin.ID)
}
