package manual

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// withoutLibraryCall has the guides that need no snippets, and the reason. Their blocks run in other tests.
var withoutLibraryCall = map[string]string{
	"batch-handlers.md":    "its handlers need a model, which TestSystemHandlerGuides provides",
	"long-jobs.md":         "its commands need machines, and snippets adds outputSection",
	"agents.md":            "its example is a web application in Python",
	"outbox.md":            "its send is an INSERT",
	"rollback.md":          "its checkout needs a bank and a carrier",
	"workflow-patterns.md": "steps.md shows the calls in all languages",
	"testing.md":           "its example is a test, which those of the Python library run",
	"changing-code.md":     "its guards need two versions of a handler",
	"workflow-repairs.md":  "its commands need a dead job",
}

// apiSection has handlers that need an API, which TestSystemHandlerGuides provides. So its blocks are no snippets.
const apiSection = "limits-and-pause.md#Respect an API's 429"

// outputSection has the only snippet of its page.
const outputSection = "long-jobs.md#Write and read output in code"

// guides returns the feature guides that have snippets.
func guides(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(featureGuides(t), func(page string) bool { return withoutLibraryCall[page] != "" })
}

// featureGuides returns the file names that docs/README.md lists below "Jobs".
func featureGuides(t *testing.T) (pages []string) {
	t.Helper()
	_, part, _ := strings.Cut(fixture.RepositoryFile(t, "docs/README.md"), "\n## Jobs\n")
	part, _, _ = strings.Cut(part, "\n## ")
	for _, link := range linkPattern.FindAllStringSubmatch(part, -1) {
		if !slices.Contains(pages, link[1]) {
			pages = append(pages, link[1])
		}
	}
	if len(pages) < 9+len(withoutLibraryCall) {
		t.Fatalf("docs/README.md lists only these guides below \"Jobs\": %q", pages)
	}
	return pages
}

// TestGuides runs the Go snippets of all guides on one node, and then types all their commands into one shell. So no guide
// may leave a variable or a queue that breaks another. TestSystemQuickGuidesInAllLanguages runs the other snippets.
func TestGuides(t *testing.T) {
	t.Parallel()
	r, all := harness.NewReader(t), snippets(t)
	runSnippets(r, all, goProgram(t, all))

	var blocks []commandBlock
	var workers []snippet // they run until they are stopped
	for _, page := range append(guides(t), "workers.md#Run a shell script", "on-call.md") {
		for _, b := range commandBlocks(t, page) {
			if strings.Contains(b.commands, "--follow") {
				workers = append(workers, snippet{page: page, code: map[string]string{"sh": b.commands}, output: b.output})
			} else {
				blocks = append(blocks, b)
			}
		}
	}
	typeCommands(r, blocks)
	r.Refused(harness.ExitNotFound, "message_not_found", "delete", "dunning", "--key", "order-4711") // as unique-jobs.md says
	if len(workers) == 0 {
		t.Fatal("no guide starts a worker in the shell")
	}
	runSnippets(r, workers, func(i int) string { return workers[i].code["sh"] })
}

// commandBlock has commands of a guide, and their output if the page shows it.
type commandBlock struct{ page, commands, output string }

func commandBlocks(t *testing.T, page string) (commands []commandBlock) {
	t.Helper()
	blocks := append(harness.BlocksOf(t, "docs/"+page), harness.Example{})
	for i, b := range blocks {
		if b.Language != "sh" {
			continue
		}
		c := commandBlock{page: page, commands: b.Text}
		if blocks[i+1].Language == "text" {
			c.output = blocks[i+1].Text
		}
		commands = append(commands, c)
	}
	return commands
}

// typeCommands runs the blocks in one shell, and compares their output with the pages.
func typeCommands(r *harness.Reader, blocks []commandBlock) {
	r.T.Helper()
	const endOfBlock = "\n-- end of block --\n"
	script := ""
	for _, b := range blocks {
		script += b.commands + "\nprintf %s '" + endOfBlock + "'\n"
	}
	cmd := exec.CommandContext(r.T.Context(), "bash", "-euc", script)
	var stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = r.Home, append(os.Environ(), r.Env...), &stderr
	out, err := cmd.Output()
	printed := strings.Split(string(out), endOfBlock)
	if err != nil {
		failed := blocks[len(printed)-1]
		r.T.Fatalf("%s:\n%s\n%v\n%s", failed.page, failed.commands, err, harness.Tail(stderr.String(), 500))
	}
	id := regexp.MustCompile(`(?m)00000000-[0-9a-f-]{27}|^[0-9a-f]{12} +|job [0-9a-f]{12}`) // each cluster has other IDs
	plain := func(text string) string {
		return harness.Changing.ReplaceAllString(id.ReplaceAllString(strings.TrimSpace(text), "ID "), "?")
	}
	for i, b := range blocks {
		if b.output != "" && plain(printed[i]) != plain(b.output) {
			r.T.Errorf("%s:\n%s\nprints\n%s\nthe page has\n%s", b.page, b.commands, printed[i], b.output)
		}
	}
}
