package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// Page is a page of the documentation whose examples run on a new node.
type Page struct {
	*Shell
	Blocks []Example
}

// Example is a block of code on a page.
type Example struct{ Language, Text string }

func OpenPage(t *testing.T, path string) *Page {
	t.Helper()
	return OpenPageAt(t, path, StartCluster(t, 1).Members[0])
}

func OpenPageAt(t *testing.T, path string, n *Node) *Page {
	t.Helper()
	p := &Page{Shell: NewShell(t, n)}
	p.OK("auth", "login", "admin", "--password-file", p.File("password", AdminPassword+"\n"))
	p.Env = append(p.Env, "PATH="+filepath.Dir(p.Binary)+":"+os.Getenv("PATH"))
	p.Blocks = BlocksOf(t, path)
	return p
}

// BlocksOf returns the code blocks of a page. With a path such as "docs/workers.md#Run a shell script", it returns those of one section.
func BlocksOf(t testing.TB, path string) (blocks []Example) {
	t.Helper()
	path, heading, inSection := strings.Cut(path, "#")
	text := fixture.RepositoryFile(t, path)
	if inSection {
		var found bool
		if _, text, found = strings.Cut(text, "\n## "+heading+"\n"); !found {
			t.Fatalf("%s has no section %q", path, heading)
		}
		text, _, _ = strings.Cut(text, "\n## ")
	}
	for _, b := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, Example{b[1], strings.TrimSpace(b[2])})
	}
	return blocks
}

// Bash runs commands that must succeed, and returns their output.
func (p *Page) Bash(commands string) string {
	p.T.Helper()
	cmd := exec.Command("bash", "-euc", commands)
	cmd.Env = append(os.Environ(), p.Env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		p.T.Fatalf("%s: %v\n%s", commands, err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// Changing matches what differs between two runs of the same commands.
var Changing = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ|by \S+/\d+|after \d+s`)

// Compare compares the output of commands with the text that the page shows.
func (p *Page) Compare(printed, text string) {
	p.T.Helper()
	if Changing.ReplaceAllString(printed, "?") != Changing.ReplaceAllString(text, "?") {
		p.T.Errorf("the commands print\n%s\nthe page has\n%s", printed, text)
	}
}

// RunAll runs all commands of the page, and compares the outputs that it shows.
func (p *Page) RunAll(outputs int) {
	p.T.Helper()
	printed, compared := "", 0
	for _, b := range p.Blocks {
		if b.Language == "sh" {
			printed = p.Bash(b.Text)
		} else {
			compared++
			p.Compare(printed, b.Text)
		}
	}
	if compared != outputs {
		p.T.Errorf("%d outputs in %d blocks, want %d", compared, len(p.Blocks), outputs)
	}
}

// Reader has a new node, and a shell with its address and an API key, as after the first job of the README.
type Reader struct {
	*Page
	Client *client.Client
}

// NewReader starts the node with these flags.
func NewReader(t *testing.T, flags ...string) *Reader {
	t.Helper()
	c := StartCluster(t, 1, flags...)
	r := &Reader{&Page{Shell: NewShell(t, c.Members[0])}, c.Client(0)}
	key, err := admin.New(r.Client).CreateAPIKey(t.Context(), "reader", []string{"manage *"}, 0)
	Must(t, err)
	r.Env = append(r.Env, "FASTQUEUE_API_KEY="+key.Key, "PATH="+filepath.Dir(r.Binary)+":"+os.Getenv("PATH"))
	return r
}

func ReadText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
