package systemtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// withoutLibraryCall has the guides that need no snippets, and the reason. Their blocks run in other tests.
var withoutLibraryCall = map[string]string{
	"outbox.md":  "its send is an INSERT",
	"tracing.md": "the libraries trace by themselves",
}

// guides returns the file names of the feature guides, which docs/README.md lists below "Jobs".
func guides(t *testing.T) (pages []string) {
	t.Helper()
	_, part, _ := strings.Cut(fixture.RepositoryFile(t, "docs/README.md"), "\n## Jobs\n")
	part, _, _ = strings.Cut(part, "\n## ")
	for _, link := range linkPattern.FindAllStringSubmatch(part, -1) {
		if withoutLibraryCall[link[1]] == "" && !slices.Contains(pages, link[1]) {
			pages = append(pages, link[1])
		}
	}
	if len(pages) < 9 {
		t.Fatalf("docs/README.md lists only these guides below \"Jobs\": %q", pages)
	}
	return pages
}

// reader has a new node, and a shell with its address and an API key, as after the first job of the README.
type reader struct {
	*page
	client *client.Client
}

func newReader(t *testing.T) *reader {
	t.Helper()
	c := startCluster(t, 1)
	r := &reader{&page{shell: newShell(t, c.nodes[0])}, c.client(0)}
	key, err := r.client.CreateAPIKey(t.Context(), "reader", []string{"manage *"}, 0)
	must(t, err)
	r.env = append(r.env, "FASTQUEUE_API_KEY="+key.Key, "PATH="+filepath.Dir(r.binary)+":"+os.Getenv("PATH"))
	return r
}

// TestGuides runs the Go snippets of all guides on one node, and then types all their commands into one shell. So no guide
// may leave a variable or a queue that breaks another. TestSystemQuickGuidesInAllLanguages runs the other snippets.
func TestGuides(t *testing.T) {
	r, all := newReader(t), snippets(t)
	r.runSnippets(all, goProgram(t, all))

	var blocks []commandBlock
	var workers []snippet // they run until they are stopped
	for _, page := range append(guides(t), "workers.md") {
		for _, b := range commandBlocks(t, page) {
			if strings.Contains(b.commands, "--follow") {
				workers = append(workers, snippet{page: page, code: map[string]string{"sh": b.commands}, output: b.output})
			} else {
				blocks = append(blocks, b)
			}
		}
	}
	r.typeCommands(blocks)
	r.refused(exitNotFound, "message_not_found", "delete", "dunning", "--key", "order-4711") // as unique-jobs.md says
	if len(workers) == 0 {
		t.Fatal("no guide starts a worker in the shell")
	}
	r.runSnippets(workers, func(i int) string { return workers[i].code["sh"] })
}

// commandBlock has commands of a guide, and their output if the page shows it.
type commandBlock struct{ page, commands, output string }

func commandBlocks(t *testing.T, page string) (commands []commandBlock) {
	t.Helper()
	blocks := append(blocksOf(t, "docs/"+page), example{})
	for i, b := range blocks {
		if b.language != "sh" {
			continue
		}
		c := commandBlock{page: page, commands: b.text}
		if blocks[i+1].language == "text" {
			c.output = blocks[i+1].text
		}
		commands = append(commands, c)
	}
	return commands
}

// typeCommands runs the blocks in one shell, and compares their output with the pages.
func (r *reader) typeCommands(blocks []commandBlock) {
	r.t.Helper()
	const endOfBlock = "\n-- end of block --\n"
	script := ""
	for _, b := range blocks {
		script += b.commands + "\nprintf %s '" + endOfBlock + "'\n"
	}
	cmd := exec.CommandContext(r.t.Context(), "bash", "-euc", script)
	var stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = r.home, append(os.Environ(), r.env...), &stderr
	out, err := cmd.Output()
	printed := strings.Split(string(out), endOfBlock)
	if err != nil {
		failed := blocks[len(printed)-1]
		r.t.Fatalf("%s:\n%s\n%v\n%s", failed.page, failed.commands, err, tail(stderr.String(), 500))
	}
	id := regexp.MustCompile(`(?m)00000000-[0-9a-f-]{27}|^\d[0-9a-f]* +`) // IDs count the messages of all guides, in hexadecimal
	plain := func(text string) string {
		return changing.ReplaceAllString(id.ReplaceAllString(strings.TrimSpace(text), "ID "), "?")
	}
	for i, b := range blocks {
		if b.output != "" && plain(printed[i]) != plain(b.output) {
			r.t.Errorf("%s:\n%s\nprints\n%s\nthe page has\n%s", b.page, b.commands, printed[i], b.output)
		}
	}
}
