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

var snippetLanguages = []string{"python", "ts", "go"}

// snippet is one example of a guide: a block in each of the snippetLanguages, and then a block of text with what each of them
// prints. If they print nothing, a block of commands comes before the text, and shows what they have done.
// A block of Java can follow that of Go, and a second block of Python, which uses App, can come first.
type snippet struct {
	page     string
	code     map[string]string // by language
	commands string
	output   string
}

// snippets returns the examples of all guides. Each guide must begin with one.
func snippets(t *testing.T) (all []snippet) {
	t.Helper()
	isCode := func(b harness.Example) bool { return slices.Contains(snippetLanguages, b.Language) }
	for _, page := range guides(t) {
		_, blocks := cutOpeningExample(t, page)
		blocks = append(blocks, harness.Example{}) // the last one ends the page
		for i := 0; i >= 0; i = slices.IndexFunc(blocks, isCode) {
			blocks = blocks[i:]
			s := snippet{page: page, code: map[string]string{}}
			if blocks[0].Language == "python" && blocks[1].Language == "python" {
				s.code["app"], blocks = blocks[0].Text, blocks[1:]
			}
			for _, language := range snippetLanguages {
				if blocks[0].Language != language {
					t.Fatalf("%s: want a block of %s, got %q: a guide begins with blocks of %q, and so does each other example",
						page, language, blocks[0].Language, snippetLanguages)
				}
				s.code[language], blocks = blocks[0].Text, blocks[1:]
			}
			if blocks[0].Language == "java" {
				s.code["java"], blocks = blocks[0].Text, blocks[1:]
			}
			if blocks[0].Language == "sh" {
				s.commands, blocks = blocks[0].Text, blocks[1:]
			}
			if blocks[0].Language != "text" {
				t.Fatalf("%s: no block of text shows the output of\n%s", page, s.code["go"])
			}
			s.output = blocks[0].Text
			all = append(all, s)
		}
	}
	return all
}

// cutOpeningExample separates the example with App that can open a guide, a block of Python with its own output, from the other blocks.
func cutOpeningExample(t *testing.T, page string) (opening []snippet, rest []harness.Example) {
	t.Helper()
	blocks := harness.BlocksOf(t, "docs/"+page)
	if len(blocks) < 2 || blocks[0].Language != "python" || blocks[1].Language != "text" {
		return nil, blocks
	}
	return []snippet{{page: page, code: map[string]string{"python": blocks[0].Text}, output: blocks[1].Text}}, blocks[2:]
}

// goFrame is a program whose argument selects a snippet.
const goFrame = `package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var _ = []any{rand.Text, errors.New, fmt.Println, time.Hour, clienttest.Run}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	c, err := client.New(client.Config{URLs: []string{os.Getenv("FASTQUEUE_URL")}, APIKey: os.Getenv("FASTQUEUE_API_KEY")})
	if err != nil {
		panic(err)
	}
	defer c.Close()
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
		if all[i].commands != "" {
			p.MustWait()
		} else if err := p.WaitOutput(t.Context(), all[i].output); err != nil {
			t.Fatalf("%s: %s: %v\n%s", p.Name, command(i), err, harness.ReadText(t, stderr(i)))
		}
	}
	harness.Eventually(t, "no job of a snippet is leased", func() error {
		for q, err := range r.Client.EachQueue(t.Context(), client.QueueFilter{}) {
			if err != nil || q.Leased > 0 && !q.FIFO { // the guide to FIFO queues leaves leases in the shell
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
		if all[i].commands != "" {
			printed += r.Bash(all[i].commands)
		}
		if harness.Changing.ReplaceAllString(printed, "?") != harness.Changing.ReplaceAllString(all[i].output, "?") {
			t.Errorf("%s: after %s, the output is\n%s\nthe page has\n%s", p.Name, command(i), printed, all[i].output)
		}
	}
}
