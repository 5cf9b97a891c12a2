//go:build system

package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// gatedBuild replaces the stand-in of the guide. A step runs until a file has its name, and takes a second to clean up.
const gatedBuild = `read -r step commit
note() { echo "$1 $step $commit on $MACHINE" | tee -a notes; }
trap 'sleep 1; note left; exit 1' TERM
note began
[ "$commit" != red ] || exit 2
[ "$commit" != killed ] || kill -KILL $$
until [ -e "$step-$commit" ]; do sleep 0.1; done
`

// project is a node, and a folder in which a reader saves and runs the files of a guide.
type project struct {
	*harness.Reader
	dir string
}

// newProject needs "sdk/python/check.sh install".
func newProject(t *testing.T, page string, blocks int) project {
	p := project{Reader: harness.NewReader(t), dir: t.TempDir()}
	if p.Blocks = harness.BlocksOf(t, "docs/"+page); len(p.Blocks) != blocks {
		t.Fatalf("the page has other blocks: %q", p.Blocks)
	}
	tools, err := filepath.Abs("../../sdk/python/.venv/bin")
	must(t, err)
	p.Env = append(p.Env, "PATH="+strings.Join([]string{p.dir, filepath.Dir(p.Binary), tools, os.Getenv("PATH")}, ":"))
	return p
}

func (p project) save(name, text string) {
	must(p.T, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o700))
}

func (p project) run(commands string) string {
	p.T.Helper()
	return p.Bash("cd " + p.dir + "; " + commands)
}

func (p project) start(name, command string) *harness.Process {
	return harness.StartProcess(p.T, name, "bash", p.Env, []string{"-c", "cd " + p.dir + "; exec " + command})
}

// buildService is the service of docs/long-jobs.md.
type buildService struct{ project }

func newBuildService(t *testing.T) buildService {
	s := buildService{newProject(t, "long-jobs.md", 11)}
	s.run(s.Blocks[0].Text + "\n: >notes")
	s.save("hostname", "#!/bin/sh\necho $HOST_OF_TEST")
	s.save("ci.py", s.Blocks[4].Text)
	return s
}

// machine starts a machine with shorter times than those of the guide.
func (s buildService) machine(name string) *harness.Process {
	s.run("sed -i 's/--delete-when-idle 15m/--delete-when-idle 10s/' machine.sh")
	return s.start(name, "env HOST_OF_TEST="+name+" FASTQUEUE_VISIBILITY_TIMEOUT=8s "+s.Blocks[1].Text)
}

// notes waits for a line of gatedBuild, and returns all lines so far.
func (s buildService) notes(line string) (lines []string) {
	s.T.Helper()
	harness.EventuallyWithin(s.T, 3*harness.Patience, "a build notes "+line, func() error {
		if lines = strings.Split(harness.ReadText(s.T, s.dir+"/notes"), "\n"); !slices.Contains(lines, line) {
			return fmt.Errorf("the notes are %q", lines)
		}
		return nil
	})
	return lines
}

// replaces checks that the old step ends before the new one begins.
func (s buildService) replaces(old, next string) {
	s.T.Helper()
	if lines := s.notes("began " + next); !slices.Contains(lines[:slices.Index(lines, "began "+next)], "left "+old) {
		s.T.Errorf("%s has begun before the end of %s: %q", next, old, lines)
	}
}

func TestSystemBuildServiceOfTheGuide(t *testing.T) {
	t.Parallel()
	s := newBuildService(t)
	var lines []string
	for _, block := range []int{0, 1, 2, 4} {
		lines = append(lines, strings.Split(s.Blocks[block].Text, "\n")...)
	}
	if lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" }); len(lines) > 35 {
		t.Errorf("the service has %d lines", len(lines))
	}
	first := s.machine("build-1")
	s.Compare(s.run("exec 2>&1\n"+s.Blocks[2].Text+"\necho $ID >id"), s.Blocks[3].Text)
	if got := s.run("ID=$(cat id)\n" + s.Blocks[10].Text); !strings.Contains(got, "a1f3, part 3") || !strings.Contains(got, `"OutputEnded":true`) {
		t.Errorf("the response is %s", got)
	}

	s.save("ci.sh", gatedBuild)
	push := func(commit string) *harness.Process {
		s.save("push-"+commit, strings.Replace(strings.ReplaceAll(s.Blocks[2].Text, "a1f3", commit), "\nfastqueue", "\nexec fastqueue", 1))
		watcher := s.start("push "+commit, "sh push-"+commit)
		watcher.Says("began compile " + commit)
		return watcher
	}
	red := push("red")
	if harness.Refusal(t, red, "fastqueue peek"); strings.Count(red.Output(), "began") != 2 { // the reason repeats it
		t.Errorf("the red build has not run exactly once:\n%s", red.Output())
	}
	push("killed").Says("output of attempt 2\nbegan compile killed")
	old, next := push("old"), push("next")
	s.replaces("compile old on machine.build-1", "compile next on machine.build-1")
	harness.Refusal(t, old, "was replaced")
	old.Says("left compile old")

	first.MustSignal(syscall.SIGTERM)
	harness.Eventually(t, "the machine is listed as draining", func() error {
		if got := s.run("fastqueue queue workers linux"); !strings.Contains(got, "draining") {
			return fmt.Errorf("the list is %s", got)
		}
		return nil
	})
	second := s.machine("build-2")
	s.save("compile-next", "")
	if worker, watcher := first.MustWait(), next.MustWait(); worker != 0 || watcher != 0 {
		t.Errorf("the drained worker has ended with %d, and the wait for its build with %d", worker, watcher)
	}

	lost := push("lost")
	must(t, second.Kill())
	s.machine("build-3")
	lost.Says("output of attempt 2\nbegan compile lost on machine.build-3")
}

func TestSystemBuildWorkflowOfTheGuide(t *testing.T) {
	t.Parallel()
	s := newBuildService(t)
	s.save("ci.sh", gatedBuild)
	s.run("touch compile-old compile-next")
	first := s.machine("build-1")
	workflows := s.start("workflows", "python -m fastqueue work ci:app")
	push := func(commit string) string {
		return s.run(`python -c 'from ci import build; print(build.send({"branch": "main", "commit": "` + commit + `"}).id)'`)
	}
	push("old")
	s.notes("began test old on machine.build-1")
	id := push("next")
	s.replaces("test old on machine.build-1", "compile next on machine.build-1")
	s.notes("began test next on machine.build-1")
	for step, err := range s.Client.Peek(t.Context(), "machine.build-1", client.Filter{State: client.Leased}) {
		must(t, err)
		if got := s.run("fastqueue peek ci.build --key main"); !strings.Contains(got, strings.TrimLeft(step.MessageID, "0-")) {
			t.Errorf("the workflow does not show its step %s:\n%s", step.MessageID, got)
		}
	}

	must(t, first.Kill())
	second := s.machine("build-2")
	s.notes("began test next on machine.build-2")
	s.save("test-next", "")
	s.run("fastqueue wait ci.build " + id + " --timeout 1m")

	// The machine's queue is deleted between the two steps.
	id = push("late")
	s.notes("began compile late on machine.build-2")
	workflows.MustSignal(syscall.SIGTERM)
	workflows.MustWait()
	second.MustSignal(syscall.SIGTERM)
	s.save("compile-late", "")
	second.MustWait()
	s.run("fastqueue queue delete machine.build-2 --force --yes")
	s.machine("build-3")
	s.start("workflows", "python -m fastqueue work ci:app")
	s.notes("began test late on machine.build-3")

	s.run("fastqueue stop machine.build-3 --state leased --yes")
	s.start("wait", "fastqueue wait ci.build "+id).Says(`is dead: restart 1, ChildFailed: child 0 of call "test" has failed: cancelled`)
}
