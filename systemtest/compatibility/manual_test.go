//go:build system

package compatibility

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// The examples come unchanged from the pages of the latest release. They run against
// today's node, once with the libraries of that release and once with today's.

var (
	codeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	// namedFile matches the comment with which a block names its file.
	namedFile    = regexp.MustCompile(`^(?:#|//) (\w+\.\w+)`)
	allLanguages = []string{"python", "ts", "go", "java"}
)

// releasedBlocks returns the blocks of code on a page of the latest release, or in its section "PAGE#Heading".
func releasedBlocks(t *testing.T, page string) (blocks []harness.Example) {
	page, heading, inSection := strings.Cut(page, "#")
	text := readFile(t, releasedSource(t), page)
	if inSection {
		var found bool
		if _, text, found = strings.Cut(text, "\n## "+heading+"\n"); !found {
			t.Fatalf("%s has no section %q", page, heading)
		}
		text, _, _ = strings.Cut(text, "\n## ")
	}
	for _, b := range codeBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, harness.Example{Language: b[1], Text: strings.TrimSpace(b[2])})
	}
	return blocks
}

// releasedCode returns the blocks of one language.
func releasedCode(t *testing.T, page, language string) (code []string) {
	for _, b := range releasedBlocks(t, page) {
		if b.Language == language {
			code = append(code, b.Text+"\n\n")
		}
	}
	if len(code) == 0 {
		t.Fatalf("%s has no block of %s", page, language)
	}
	return code
}

// snippet is a program of a guide, with what it prints.
type snippet struct {
	page, code, output string
	exits              bool // by itself, so the test does not stop it
}

// guidePages returns the pages that the manual lists below "Jobs".
func guidePages(t *testing.T) (pages []string) {
	_, part, _ := strings.Cut(readFile(t, releasedSource(t), "docs/README.md"), "\n## Jobs\n")
	part, _, _ = strings.Cut(part, "\n## ")
	for _, link := range regexp.MustCompile(`\]\(([\w-]+\.md)`).FindAllStringSubmatch(part, -1) {
		if page := "docs/" + link[1]; !slices.Contains(pages, page) {
			pages = append(pages, page)
		}
	}
	return pages
}

// guideSnippets returns each program of a language after which its guide shows an output.
func (r *reader) guideSnippets(language string) (all []snippet) {
	t := r.T
	for _, page := range append(guidePages(t), "docs/console.md") {
		code := ""
		for _, b := range releasedBlocks(t, page) {
			switch {
			case b.Language == language:
				code = b.Text
			case slices.Contains(allLanguages, b.Language):
			case b.Language == "text" && code != "":
				all = append(all, snippet{page, code, r.intendedOutput(b.Text), page == "docs/workflow-patterns.md"})
				fallthrough
			default:
				code = ""
			}
		}
	}
	if len(all) < 15 {
		t.Fatalf("the guides have only %d examples in %s", len(all), language)
	}
	return all
}

// intendedOutput returns what the reader's libraries must print for an output of the release's guides.
func (r *reader) intendedOutput(text string) string {
	for _, b := range intendedBreaks {
		if b.was != "" && r.hasTodaysLibraries() {
			text = strings.ReplaceAll(text, b.was, b.is)
		}
	}
	return text
}

// reader has a node of today, a folder, and a shell that uses the libraries in source.
type reader struct {
	*harness.Reader
	source, dir string
}

// withBothLibraries runs a parallel subtest with the libraries of the release, and one with today's.
func withBothLibraries(t *testing.T, test func(r *reader)) {
	sources := map[string]func(*testing.T) string{"released": releasedSource, "today": todaysSource}
	for name, source := range sources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&reader{harness.NewReader(t), source(t), t.TempDir()})
		})
	}
}

func (r *reader) hasTodaysLibraries() bool { return r.source == todaysSource(r.T) }

// save adds text to a file in the reader's folder.
func (r *reader) save(name, text string) {
	path := filepath.Join(r.dir, name)
	must(r.T, os.MkdirAll(filepath.Dir(path), 0o755))
	file := get(os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))(r.T)
	get(file.WriteString(text))(r.T)
	must(r.T, file.Close())
}

// saveProject saves the blocks of a page that name their file in a folder, and returns the others.
func (r *reader) saveProject(folder, page, language string) (unnamed []string) {
	for _, code := range releasedCode(r.T, page, language) {
		if name := namedFile.FindStringSubmatch(code); name != nil {
			r.save(folder+"/"+name[1], code)
		} else {
			unnamed = append(unnamed, code)
		}
	}
	return unnamed
}

// outputAfter returns the output that a page shows after the block that contains a text.
func outputAfter(t *testing.T, page, text string) string {
	blocks := releasedBlocks(t, page)
	i := slices.IndexFunc(blocks, func(b harness.Example) bool { return strings.Contains(b.Text, text) })
	if i < 0 || i+1 == len(blocks) || blocks[i+1].Language != "text" {
		t.Fatalf("%s shows no output after %q", page, text)
	}
	return blocks[i+1].Text
}

// handlerGuides show handlers that call "your code", by the name of their file. The tests of the
// release have that code.
var handlerGuides = map[string]string{
	"chat": "docs/limits-and-pause.md#Respect an API's 429", "search": "docs/batch-handlers.md",
}

// saveHandlers saves the handlerGuides in the folder "handlers", and docs/rollback.md in "rollback".
func (r *reader) saveHandlers(language, extension, rollbackServices string) {
	services := "systemtest/manual/testdata/handlers/services" + extension
	r.save("handlers/services"+extension, readFile(r.T, releasedSource(r.T), services))
	for name, page := range handlerGuides {
		r.save("handlers/"+name+extension, strings.Join(releasedCode(r.T, page, language), ""))
	}
	r.save("rollback/checkout"+extension, releasedCode(r.T, "docs/rollback.md", language)[0])
	r.save("rollback/services"+extension, rollbackServices)
}

// run runs commands that must succeed in the reader's folder, and returns their output.
func (r *reader) run(commands string) string {
	r.T.Helper()
	cmd := command(r.T, "timeout", "5m", "bash", "-euc", commands)
	cmd.Dir, cmd.Env = r.dir, append(cmd.Env, r.Env...)
	return strings.TrimSpace(outputOf(r.T, cmd))
}

func (r *reader) prints(commands, want string) {
	r.T.Helper()
	equal(r.T, "output of "+commands, r.run(commands), want)
}

// start starts commands in the reader's folder. The end of the test kills their shell.
func (r *reader) start(name, commands string) *harness.Process {
	return harness.StartProcess(r.T, name, "bash", r.Env, []string{"-c", "cd " + r.dir + "; " + commands})
}

// stop ends a worker, which must not fail. A program that is about to end has no signal handler,
// and gets the code -1.
func (r *reader) stop(p *harness.Process) {
	r.T.Helper()
	p.MustSignal(syscall.SIGTERM)
	if code := p.MustWait(); code > 0 {
		r.T.Errorf("%s has ended with code %d", p.Name, code)
	}
}

// runSnippets runs snippets side by side, and compares their output with the pages. It stops those
// that run a worker when they have printed it and no job is leased.
func (r *reader) runSnippets(all []snippet, command func(i int) string) {
	t := r.T
	t.Helper()
	var programs []*harness.Process
	for i, s := range all {
		log := fmt.Sprintf("snippet%d.log", i) // workers log failed jobs there
		programs = append(programs, r.start(s.page, "exec "+command(i)+" 2>"+log))
		t.Cleanup(func() {
			if text, _ := os.ReadFile(filepath.Join(r.dir, log)); t.Failed() && len(text) > 0 {
				t.Logf("the log of %s:\n%s", s.page, harness.Tail(string(text), 1<<10))
			}
		})
	}
	for i, p := range programs {
		if all[i].exits {
			p.MustWait()
		} else {
			p.Says(all[i].output)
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
	for i, p := range programs {
		r.stop(p)
		equal(t, "output of "+p.Name, withoutChanging(p.Output()), withoutChanging(all[i].output))
	}
}

var changingID = regexp.MustCompile(`(?m)00000000-[0-9a-f-]{27}|^[0-9a-f]{12} +|job [0-9a-f]{12}`)

// withoutChanging removes the IDs and times that differ between two runs.
func withoutChanging(printed string) string {
	return harness.Changing.ReplaceAllString(changingID.ReplaceAllString(strings.TrimSpace(printed), "ID "), "?")
}
