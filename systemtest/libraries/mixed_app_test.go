//go:build system

package libraries

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// appLanguages form a ring: each calls a job of the next one, and reports its dead jobs there.
var appLanguages = []string{"python", "typescript", "go"}

// mixedApp runs the programs testdata/mixed.*. Each has two Apps: "app" is its part of one
// application, and "same" has the same declarations in every language.
type mixedApp struct {
	*cluster
	dir, python string
}

// TestSystemQuickAppInThreeLanguages uses the libraries of the checkout, so it needs their
// "check.sh install".
func TestSystemQuickAppInThreeLanguages(t *testing.T) {
	t.Parallel()
	m := mixedApp{
		cluster: startCluster(t, harness.Program(t), 1, "unused"),
		dir:     t.TempDir(),
		python:  filepath.Join(repository, "sdk/python/.venv/bin/python"),
	}
	run(t, "testdata", "cp", "mixed.py", "mixed.mjs", m.dir)
	run(t, "testdata", "go", "run", "-exec", "cp", "mixed.go", m.dir) // caches the linked program
	must(t, os.Mkdir(m.dir+"/node_modules", 0o755))
	must(t, os.Symlink(repository+"/sdk/typescript", m.dir+"/node_modules/fastqueue"))

	t.Run("exports agree", m.compareExports)
	if t.Run("jobs", m.runJobs) {
		t.Run("prune", m.prune)
	}
}

// command starts "work", "sync" or "export" for an App.
func (m mixedApp) command(t *testing.T, language, app, command string, env ...string) *nodes.Process {
	t.Helper()
	args := strings.Fields(command)
	line := map[string][]string{
		"python":     slices.Concat([]string{m.python, "-m", "fastqueue"}, args, []string{"mixed:" + app}),
		"typescript": append([]string{"node", "mixed.mjs"}, args...),
		"go":         append([]string{"./mixed"}, args...),
	}[language]
	return m.start(t, m.dir, slices.Concat([]string{"env", "APP=" + app}, env, line)...)
}

// useKey gives later programs an API key with these permissions.
func (c *cluster) useKey(t *testing.T, name string, permissions ...string) {
	t.Helper()
	key, err := admin.New(c.admin).CreateAPIKey(t.Context(), name, permissions, 0)
	must(t, err)
	c.key = key.Key
}

func (m mixedApp) compareExports(t *testing.T) {
	var first []byte
	for _, language := range appLanguages {
		text := finish(t, m.command(t, language, "same", "export"))
		text = strings.ReplaceAll(text, `"same/`+language+`"`, `"same/LANGUAGE"`)
		var file struct {
			Queues    []map[string]any `json:"queues"`
			Schedules []map[string]any `json:"schedules"`
			Remote    []string         `json:"remote"`
		}
		must(t, json.Unmarshal([]byte(text), &file))
		if len(file.Queues) != 7 || len(file.Schedules) != 2 {
			t.Fatalf("%s does not export 7 queues and 2 schedules:\n%s", language, text)
		}
		for _, entry := range file.Queues {
			if fmt.Sprint(entry["topics"]) == "[]" {
				delete(entry, "topics") // apply treats it like a missing field
			}
		}
		sorted, err := json.Marshal(file)
		must(t, err)
		if first == nil {
			first = sorted
		} else if !slices.Equal(sorted, first) {
			t.Errorf("%s exports\n%s\nbut %s\n%s", language, sorted, appLanguages[0], first)
		}
	}
}

func (m mixedApp) runJobs(t *testing.T) {
	// The targets of on_dead form a ring, so the three exports must be applied together.
	m.useKey(t, "operator", "manage mixed.*")
	exports := t.TempDir()
	for _, language := range appLanguages {
		text := finish(t, m.command(t, language, "app", "export"))
		must(t, os.WriteFile(filepath.Join(exports, language+".json"), []byte(text), 0o644))
	}
	finish(t, m.start(t, m.dir, harness.Program(t), "apply", "-f", exports))

	m.useKey(t, "sender", "send mixed.ready")
	finish(t, m.start(t, m.dir, m.python, "mixed.py"))
	m.useKey(t, "worker", "send mixed.*", "receive mixed.*")
	var workers []*nodes.Process
	for _, language := range appLanguages {
		workers = append(workers, m.command(t, language, "app", "work"))
	}

	const text = "<Grüße 🙂>"
	for i, language := range appLanguages {
		next := appLanguages[(i+1)%len(appLanguages)]
		m.expectResult(t, language+"-listen",
			fmt.Sprintf("topic-ada: %s, stamped by %s for %s-ada", text, next, language))
		dead := m.onlyJob(t, language+"-fail", client.Dead)
		m.expectResult(t, next+"-report",
			fmt.Sprintf("%s, %s in mixed.%s-fail: broken", text, dead.MessageID, language))
	}
	m.expectResult(t, "index", "key 17") // all three have sent it
	for _, worker := range workers {
		stop(t, worker)
		if strings.Contains(strings.ToLower(worker.Output()), "sync") {
			t.Errorf("%s asks for a sync", worker.Name)
		}
	}
}

// onlyJob waits until a queue has no open job, and exactly one in the given state.
func (m mixedApp) onlyJob(t *testing.T, name string, state client.State) client.Peeked {
	t.Helper()
	var jobs []client.Peeked
	harness.Eventually(t, fmt.Sprintf("one job of %s is %s", name, state), func() error {
		q, err := m.admin.Queue(t.Context(), "mixed."+name)
		must(t, err)
		jobs = m.messages(t, q.Name, client.Filter{State: state})
		if open := q.MessageCount - q.Dead; open > 0 || len(jobs) != 1 {
			return fmt.Errorf("%d are open, and %d are %s", open, len(jobs), state)
		}
		return nil
	})
	return jobs[0]
}

func (m mixedApp) expectResult(t *testing.T, name, want string) {
	t.Helper()
	var got string
	must(t, json.Unmarshal([]byte(m.onlyJob(t, name, client.Done).Result), &got))
	if got != want {
		t.Errorf("%s has returned %q, want %q", name, got, want)
	}
}

// prune deploys the next version of one part after the other. That version has lost its cron job.
func (m mixedApp) prune(t *testing.T) {
	m.useKey(t, "deploy", "manage mixed.*")
	for i, language := range appLanguages {
		changes := finish(t, m.command(t, language, "app", "sync --prune", "NEXT_VERSION=1"))
		if strings.Contains(changes, "\n") || !strings.Contains(changes, language+"-old") {
			t.Errorf("the sync of %s must report only its old schedule:\n%s", language, changes)
		}
		for j, owner := range appLanguages {
			schedule, err := m.admin.Schedule(t.Context(), "mixed."+owner+"-old")
			must(t, err)
			if schedule.Paused != (j <= i) {
				t.Errorf("after the sync of %s, %s has paused=%t", language, schedule.Name, schedule.Paused)
			}
		}
		topic, err := m.admin.Queue(t.Context(), "mixed.ready")
		must(t, err)
		if len(topic.Subscribers) != 2*len(appLanguages) {
			t.Errorf("after the sync of %s, the subscribers are %+v", language, topic.Subscribers)
		}
	}
}
