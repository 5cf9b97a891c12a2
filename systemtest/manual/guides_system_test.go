//go:build system

package manual

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemQuickGuidesInAllLanguages runs the snippets of the guides with each library, on a node of its own. They must print what
// the pages show, also when a reader runs them again, and leave the same queues, jobs and schedules in each language.
func TestSystemQuickGuidesInAllLanguages(t *testing.T) {
	t.Parallel()
	all := snippets(t)
	programs := map[string]func(*testing.T, []snippet) func(int) string{"python": pythonPrograms, "ts": typeScriptPrograms, "go": goProgram}
	var first []string
	for _, language := range []string{"python", "ts", "go"} {
		t.Run(language, func(t *testing.T) {
			r, command := harness.NewReader(t), programs[language](t, all)
			runSnippets(r, all, command)
			left := leftovers(r)
			if first == nil {
				first = left
			}
			if !slices.Equal(left, first) {
				t.Errorf("the snippets leave\n%q\nbut those of the first language leave\n%q", lacking(left, first), lacking(first, left))
			}
			runSnippets(r, all, command)
			reportsInvalidPayload(r, all, command)
		})
	}
}

// lacking returns the lines of a that b lacks.
func lacking(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
}

// invalidPayload does not fit the job type with on_dead, which takes a number.
const invalidPayload = "seventeen"

func (s snippet) hasOnDead() bool { return strings.Contains(s.code["python"], "on_dead=") }

func sendInvalidPayload(r *harness.Reader) { r.OK("send", "wages.pay", `"`+invalidPayload+`"`) }

// reportsInvalidPayload runs the snippet with on_dead again, and gives it a job that it cannot read.
func reportsInvalidPayload(r *harness.Reader, all []snippet, command func(int) string) {
	sendInvalidPayload(r)
	script := "exec " + command(slices.IndexFunc(all, snippet.hasOnDead)) + " 2>/dev/null"
	harness.StartProcess(r.T, "on_dead", "bash", r.Env, []string{"-c", script}).Says(invalidPayload)
}

// leftovers describes the queues, messages and schedules of the node, without what differs between two runs.
func leftovers(r *harness.Reader) (lines []string) {
	ctx := r.T.Context()
	for q, err := range r.Client.EachQueue(ctx, client.QueueFilter{}) {
		must(r.T, err)
		q.Created, q.Modified, q.OldestMessageAge = time.Time{}, time.Time{}, 0
		q.Bytes, q.FinishedBytes = 0, 0 // the languages encode their payloads differently
		// These tags name the language, and Spring's queues have them only in an application with a name.
		maps.DeleteFunc(q.Tags, func(name, _ string) bool { return strings.HasPrefix(name, "fastqueue.") })
		q.DeployRecord, q.Version = nil, "" // they depend on those tags
		lines = append(lines, fmt.Sprintf("%+v", q))
		for _, state := range []client.State{"any", "finished"} {
			for m, err := range r.Client.Peek(ctx, q.Name, client.Filter{State: state}) {
				must(r.T, err)
				line := fmt.Sprintf("%s has a job that is %s after %d attempts", q.Name, m.State, m.Attempts)
				if m.Until != nil {
					line += fmt.Sprint(", for ", m.Until.Sub(m.Since).Round(time.Minute))
				}
				lines = append(lines, line)
			}
		}
	}
	for s, err := range r.Client.Schedules(ctx) {
		must(r.T, err)
		s.Message.Body, s.Message.Key = "", "" // Spring chooses others than App
		lines = append(lines, fmt.Sprintf("%s %+v", s.Name, s.ScheduleSettings))
	}
	return lines
}

// writeSnippets saves the snippets of a language in a new folder, and returns their paths.
func writeSnippets(t *testing.T, all []snippet, language, extension string) (paths []string) {
	t.Helper()
	dir := t.TempDir()
	for i, s := range all {
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("%s-%d%s", s.page, i, extension)))
		must(t, os.WriteFile(paths[i], []byte(s.code[language]), 0o600))
	}
	return paths
}

// pythonPrograms needs "sdk/python/check.sh install".
func pythonPrograms(t *testing.T, all []snippet) func(int) string {
	python, err := filepath.Abs("../../sdk/python/.venv/bin/python")
	must(t, err)
	paths := writeSnippets(t, all, "python", ".py")
	return func(i int) string { return python + " -u " + paths[i] }
}

// typeScriptPrograms checks the types of the snippets and compiles them. It needs "sdk/typescript/check.sh install".
func typeScriptPrograms(t *testing.T, all []snippet) func(int) string {
	paths := writeSnippets(t, all, "ts", ".mts")
	compileTypeScript(t, paths...)
	return func(i int) string { return "node " + paths[i][:len(paths[i])-len("mts")] + "mjs" }
}

// compileTypeScript compiles files of one folder.
func compileTypeScript(t *testing.T, paths ...string) {
	library, err := filepath.Abs("../../sdk/typescript")
	must(t, err)
	modules := filepath.Join(filepath.Dir(paths[0]), "node_modules")
	must(t, os.Mkdir(modules, 0o700))
	must(t, os.Symlink(library, filepath.Join(modules, "fastqueue")))
	options := []string{"--strict", "--skipLibCheck", "--module", "nodenext", "--lib", "es2023",
		"--typeRoots", library + "/node_modules/@types", "--types", "node"}
	if out, err := exec.Command(library+"/node_modules/.bin/tsc", append(options, paths...)...).CombinedOutput(); err != nil {
		t.Fatalf("the TypeScript snippets do not compile: %v\n%s", err, out)
	}
}

// TestSystemQuickExamplesOnlyInPython runs the other snippets, twice as a reader may.
func TestSystemQuickExamplesOnlyInPython(t *testing.T) {
	t.Parallel()
	var all []snippet
	for _, page := range append(guides(t), "console.md") {
		for _, s := range snippetsOf(t, page) {
			if s.isOnlyInPython() {
				all = append(all, s)
			}
		}
	}
	if len(all) == 0 {
		t.Fatal("no example is only in Python")
	}
	r, command := harness.NewReader(t), pythonPrograms(t, all)
	runSnippets(r, all, command)
	runSnippets(r, all, command)
}
