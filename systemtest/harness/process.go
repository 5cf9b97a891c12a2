package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Patience limits the time to wait for a condition.
const Patience = nodes.Timeout

// Process is a running program. A failed test prints its output.
type Process struct {
	*nodes.Process
	t *testing.T
}

// StartProcess runs a program. The end of the test kills it.
func StartProcess(t *testing.T, name, binary string, env, args []string) *Process {
	t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Env = append(os.Environ(), env...)
	p, err := nodes.StartProcess(name, cmd, filepath.Join(t.TempDir(), "log"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
		showWhenFailed(t, p)
	})
	return &Process{p, t}
}

// showWhenFailed shows the end of a process's output when the test has failed.
func showWhenFailed(t testing.TB, p *nodes.Process) {
	if t.Failed() {
		t.Logf("---- the end of %s's output (%s)\n%s", p.Name, p.Result(), Tail(p.Output(), 8<<10))
	}
}

func (p *Process) MustSignal(s syscall.Signal) {
	if err := p.Signal(s); err != nil {
		p.t.Error(err)
	}
}

// MustWait waits for the end of the process and returns its exit code, -1 for a signal.
func (p *Process) MustWait() int {
	p.t.Helper()
	code, err := p.Wait(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return code
}

// Says waits until the process has printed a text.
func (p *Process) Says(text string) {
	p.t.Helper()
	Must(p.t, p.WaitOutput(p.t.Context(), text))
}

func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually waits until a condition returns nil.
func Eventually(t testing.TB, what string, condition func() error) {
	t.Helper()
	EventuallyWithin(t, Patience, what, condition)
}

func EventuallyWithin(t testing.TB, limit time.Duration, what string, condition func() error) {
	t.Helper()
	Must(t, nodes.Until(t.Context(), limit, what, condition))
}

// Tail returns the last n bytes of a text.
func Tail(s string, n int) string { return s[max(0, len(s)-n):] }

// Refusal waits until a process has failed. The last line of its output must contain a text.
func Refusal(t *testing.T, p *Process, want string) {
	t.Helper()
	code := p.MustWait()
	lines := strings.Split(strings.TrimSpace(p.Output()), "\n")
	if code <= 0 || !strings.Contains(lines[len(lines)-1], want) {
		t.Errorf("ended with code %d, want an error; last line %q, want %q in it", code, lines[len(lines)-1], want)
	}
}
