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
	for _, b := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(fixture.RepositoryFile(t, path), -1) {
		p.blocks = append(p.blocks, example{b[1], strings.TrimSpace(b[2])})
	}
	return p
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

// TestUniqueJobsPage runs the commands of docs/unique-jobs.md and compares their output with the page.
func TestUniqueJobsPage(t *testing.T) {
	p := openPage(t, "docs/unique-jobs.md")
	p.run(2)
	p.refused(exitNotFound, "message_not_found", "delete", "reminders", "--key", "order-4711")
}

// TestFairnessPage runs the commands of docs/fairness.md and compares their output with the page.
func TestFairnessPage(t *testing.T) { openPage(t, "docs/fairness.md").run(3) }

// TestFailedJobsPage runs the commands and the program of docs/failed-jobs.md, and compares their output
// with the page.
func TestFailedJobsPage(t *testing.T) {
	p := openPage(t, "docs/failed-jobs.md")
	printed, compared := "", 0
	for _, b := range p.blocks {
		switch b.language {
		case "sh":
			printed = p.bash(b.text)
		case "text":
			compared++
			p.compare(printed, b.text)
		case "go":
			p.env = append(p.env, "FASTQUEUE_API_KEY="+p.bash("fastqueue auth api-key create retries --can 'manage *' | tail -1"))
			program := p.file("retry.go", b.text)
			if got := p.bash("go run " + program); got != "retried order 19\nretried order 17" {
				t.Errorf("the program prints %q", got)
			}
		}
	}
	if compared != 4 {
		t.Errorf("%d outputs in %d blocks", compared, len(p.blocks))
	}
}

// TestLimitsPage runs the commands of docs/limits-and-pause.md and compares their output with the page.
func TestLimitsPage(t *testing.T) {
	p := openPage(t, "docs/limits-and-pause.md")
	printed, compared := "", 0
	for _, b := range p.blocks {
		if b.language == "sh" {
			printed = p.bash(b.text)
		} else {
			compared++
			p.compare(printed, b.text)
		}
	}
	if compared != 3 {
		t.Errorf("%d outputs in %d blocks", compared, len(p.blocks))
	}
}

// TestSchedulesPage runs the commands of docs/schedules.md, and its worker until the follow-up job arrives.
func TestSchedulesPage(t *testing.T) {
	p := openPage(t, "docs/schedules.md")
	printed, compared := "", 0
	for _, b := range p.blocks {
		switch b.language {
		case "sh":
			printed = p.bash(b.text)
		case "text":
			compared++
			p.compare(printed, b.text)
		case "go":
			p.bash("fastqueue schedule run reports-nightly && fastqueue queue create emails")
			key := p.bash("fastqueue auth api-key create reporter --can 'receive reports' --can 'send emails' | tail -1")
			worker := p.file("worker", "")
			p.bash("go build -o " + worker + " " + p.file("worker.go", b.text))
			got := p.bash("FASTQUEUE_API_KEY=" + key + " " + worker + " & fastqueue receive emails --wait 20s --delete -o json; kill -INT $!; wait $!")
			if !strings.Contains(got, "the report is ready") {
				t.Errorf("after the job, the queue emails has %s", got)
			}
		}
	}
	if compared != 1 {
		t.Errorf("%d outputs in %d blocks", compared, len(p.blocks))
	}
}
