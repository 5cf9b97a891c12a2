package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var snippetLanguages = []string{"python", "ts", "go", "java"}

// snippet is one example of a guide: a block in each of the snippetLanguages or only in Python, and
// then a block of text with what each of them prints.
type snippet struct {
	page   string
	code   map[string]string // by language
	exits  bool              // by itself, so the test does not stop it
	output string
}

// snippets returns the examples that are in all languages. Each guide must begin with one.
func snippets(t *testing.T) (all []snippet) {
	t.Helper()
	for _, page := range guides(t) {
		found := snippetsOf(t, page)
		if len(found) == 0 || found[0].isOnlyInPython() {
			t.Fatalf("%s does not begin with an example in %q", page, snippetLanguages)
		}
		all = append(all, slices.DeleteFunc(found, snippet.isOnlyInPython)...)
	}
	return append(all, snippetsOf(t, outputSection)...)
}

func (s snippet) isOnlyInPython() bool { return len(s.code) == 1 }

func snippetsOf(t *testing.T, page string) (all []snippet) {
	t.Helper()
	var languages []string
	code := map[string]string{}
	blocks := harness.BlocksOf(t, "docs/"+page)
	if strings.HasPrefix(apiSection, page+"#") {
		handlers := harness.BlocksOf(t, "docs/"+apiSection)
		blocks = slices.DeleteFunc(blocks, func(b harness.Example) bool { return slices.Contains(handlers, b) })
	}
	page, _, _ = strings.Cut(page, "#")
	for _, b := range append(blocks, harness.Example{}) {
		if slices.Contains(snippetLanguages, b.Language) {
			languages, code[b.Language] = append(languages, b.Language), b.Text
		} else if len(languages) > 0 {
			isPython := slices.Equal(languages, []string{"python"})
			if b.Language != "text" || !isPython && !slices.Equal(languages, snippetLanguages) {
				t.Fatalf("%s has blocks of %q and %q: want Python or all of %q, and then text",
					page, languages, b.Language, snippetLanguages)
			}
			all = append(all, snippet{page: page, code: code, output: b.Text})
			languages, code = nil, map[string]string{}
		}
	}
	return all
}

// goFrame is a program whose argument selects a snippet.
const goFrame = `package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var _ = []any{rand.Text, json.Unmarshal, errors.New, fmt.Println, time.Hour, clienttest.Run}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch os.Args[1] {
%s
	}
}
`

// goProgram builds the Go snippets as one program, and returns the command for each.
func goProgram(t *testing.T, all []snippet) func(i int) string {
	t.Helper()
	cases := ""
	for i, s := range all {
		cases += fmt.Sprintf("case \"%d\":\n//line %s:1\n%s\n", i, s.page, s.code["go"])
	}
	path := filepath.Join(t.TempDir(), "snippets")
	must(t, os.WriteFile(path+".go", fmt.Appendf(nil, goFrame, cases), 0o600))
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", path, path+".go").CombinedOutput(); err != nil {
		t.Fatalf("the Go snippets do not compile: %v\n%s", err, out)
	}
	return func(i int) string { return fmt.Sprint(path, " ", i) }
}

// runSnippets runs the snippets side by side, and compares their output with the pages. It stops those that run a worker
// when they have printed it and no job is leased.
func runSnippets(r *harness.Reader, all []snippet, command func(i int) string) {
	t := r.T
	t.Helper()
	dir := t.TempDir()
	stderr := func(i int) string { return filepath.Join(dir, fmt.Sprint(i)) } // workers log failed jobs there
	var programs []*harness.Process
	for i, s := range all {
		script := fmt.Sprintf("cd %s; exec %s 2>%s", r.Home, command(i), stderr(i))
		programs = append(programs, harness.StartProcess(t, s.page, "bash", r.Env, []string{"-c", script}))
	}
	for i, p := range programs {
		if all[i].exits {
			p.MustWait()
		} else if err := p.WaitOutput(t.Context(), all[i].output); err != nil {
			t.Fatalf("%s: %s: %v\n%s", p.Name, command(i), err, harness.ReadText(t, stderr(i)))
		}
	}
	harness.Eventually(t, "no job of a snippet is leased", func() error {
		for q, err := range r.Client.EachQueue(t.Context(), client.QueueFilter{}) {
			if err != nil || q.Leased > 0 {
				return fmt.Errorf("%s has %d leased jobs: %v", q.Name, q.Leased, err)
			}
		}
		return nil
	})
	for _, p := range programs {
		p.MustSignal(syscall.SIGTERM)
	}
	for i, p := range programs {
		// A program that is about to end has no signal handler, and gets the code -1.
		if code := p.MustWait(); code > 0 {
			t.Fatalf("%s: %s: exit code %d\n%s", p.Name, command(i), code, harness.ReadText(t, stderr(i)))
		}
		printed := strings.TrimSpace(p.Output())
		if harness.Changing.ReplaceAllString(printed, "?") != harness.Changing.ReplaceAllString(all[i].output, "?") {
			t.Errorf("%s: after %s, the output is\n%s\nthe page has\n%s", p.Name, command(i), printed, all[i].output)
		}
	}
}
