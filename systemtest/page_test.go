package systemtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// page is a page of the documentation whose examples run on a new node.
type page struct {
	*shell
	blocks []example
}

// example is a block of code on a page.
type example struct{ language, text string }

func openPage(t *testing.T, path string) *page {
	t.Helper()
	return openPageAt(t, path, startCluster(t, 1).nodes[0])
}

func openPageAt(t *testing.T, path string, n *testNode) *page {
	t.Helper()
	p := &page{shell: newShell(t, n)}
	p.ok("auth", "login", "admin", "--password-file", p.file("password", testPassword+"\n"))
	p.env = append(p.env, "PATH="+filepath.Dir(p.binary)+":"+os.Getenv("PATH"))
	p.blocks = blocksOf(t, path)
	return p
}

func blocksOf(t *testing.T, path string) (blocks []example) {
	t.Helper()
	for _, b := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(fixture.RepositoryFile(t, path), -1) {
		blocks = append(blocks, example{b[1], strings.TrimSpace(b[2])})
	}
	return blocks
}

// bash runs commands that must succeed, and returns their output.
func (p *page) bash(commands string) string {
	p.t.Helper()
	cmd := exec.Command("bash", "-euc", commands)
	cmd.Env = append(os.Environ(), p.env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", commands, err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// changing matches what differs between two runs of the same commands.
var changing = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ|by \S+/\d+|after \d+s`)

// compare compares the output of commands with the text that the page shows.
func (p *page) compare(printed, text string) {
	p.t.Helper()
	if changing.ReplaceAllString(printed, "?") != changing.ReplaceAllString(text, "?") {
		p.t.Errorf("the commands print\n%s\nthe page has\n%s", printed, text)
	}
}

// run runs all commands of the page, and compares the outputs that it shows.
func (p *page) run(outputs int) {
	p.t.Helper()
	printed, compared := "", 0
	for _, b := range p.blocks {
		if b.language == "sh" {
			printed = p.bash(b.text)
		} else {
			compared++
			p.compare(printed, b.text)
		}
	}
	if compared != outputs {
		p.t.Errorf("%d outputs in %d blocks, want %d", compared, len(p.blocks), outputs)
	}
}
