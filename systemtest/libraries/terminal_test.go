//go:build system

package libraries

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// terminal is the shell of a guide's reader, with an active Python environment and an admin's login.
type terminal struct {
	*cluster
	t      *testing.T
	dir    string
	blocks []harness.Example
}

func openTerminal(t *testing.T, c *cluster, venv, guide string) *terminal {
	r := &terminal{c, t, t.TempDir(), harness.BlocksOf(t, guide)}
	r.write("variables", "")
	r.run(`unset FASTQUEUE_API_KEY "${!AWS_@}" "${!CELERY_@}" "${!AIRFLOW@}"
		export PATH="$1/bin:$2:$PATH" FASTQUEUE_TOKEN=$3`, venv, filepath.Dir(harness.Program(t)), c.Token())
	return r
}

func (r *terminal) write(name, text string) {
	r.t.Helper()
	must(r.t, os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600))
}

// block returns the first code block of the guide that contains a text.
func (r *terminal) block(text string) string {
	r.t.Helper()
	for _, b := range r.blocks {
		if strings.Contains(b.Text, text) {
			return strings.ReplaceAll(b.Text, "/src/fastqueue", repository)
		}
	}
	r.t.Fatalf("the guide has no block with %q", text)
	return ""
}

// run runs commands that must succeed, and returns their output. Later commands get their environment.
func (r *terminal) run(commands string, arguments ...string) string {
	r.t.Helper()
	return r.finish(r.bash(commands+"\n"+`{ echo 'unset $(compgen -e)'; export -p; } >variables`, arguments...))
}

// finish waits for a program that can take minutes, such as an installation, and returns its output.
func (r *terminal) finish(p *nodes.Process) string {
	r.t.Helper()
	r.until(p.Name, nil, func() error {
		if !p.Exited() {
			return errors.New("it still runs")
		}
		return nil
	})
	return finish(r.t, p)
}

// background starts one command, which may end with "&".
func (r *terminal) background(command string, flags ...string) *nodes.Process {
	return r.bash("exec "+strings.TrimSuffix(command, "&")+` "$@"`, flags...)
}

func (r *terminal) bash(commands string, arguments ...string) *nodes.Process {
	return r.start(r.t, r.dir, append([]string{"bash", "-ec", ". ./variables\n" + commands, "bash"}, arguments...)...)
}

// until waits for a condition, as long as some processes run.
func (r *terminal) until(what string, running []*nodes.Process, condition func() error) {
	r.t.Helper()
	must(r.t, nodes.Until(r.t.Context(), celeryPatience, what, func() error {
		for _, p := range running {
			if p.Exited() {
				return nodes.Permanent(fmt.Errorf("%s: %s", p.Name, p.Result()))
			}
		}
		return condition()
	}))
}
