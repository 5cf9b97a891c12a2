package harness

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Shell runs the program like a user, with its own home directory.
type Shell struct {
	T      *testing.T
	Binary string
	Home   string
	Dir    string // where it runs; empty: the directory of the test
	Env    []string
}

func NewShell(t *testing.T, n *Node) *Shell {
	t.Helper()
	home := t.TempDir()
	return &Shell{T: t, Binary: n.Cluster.Binary, Home: home, Env: fixture.HomeEnv(home, "FASTQUEUE_URL="+n.URL())}
}

// CommandResult is the result of a command.
type CommandResult struct {
	Stdout, Stderr string
	Code           int
}

// Run runs a command with the given standard input.
func (s *Shell) Run(stdin string, args ...string) CommandResult {
	s.T.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(s.Binary, args...)
	cmd.Dir, cmd.Env = s.Dir, append(os.Environ(), s.Env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	cmd.SysProcAttr = nodes.DiesWithParent()
	err := cmd.Run()
	if _, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		s.T.Fatalf("%v: %v", args, err)
	}
	return CommandResult{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// OK runs a command that must succeed, and returns its output.
func (s *Shell) OK(args ...string) string {
	s.T.Helper()
	got := s.Run("", args...)
	if got.Code != 0 {
		s.T.Fatalf("%v: exit code %d, %s", args, got.Code, got.Stderr)
	}
	return got.Stdout
}

// Refused runs a command that must fail with an exit code and print a text.
func (s *Shell) Refused(code int, word string, args ...string) {
	s.T.Helper()
	got := s.Run("", args...)
	if got.Code != code || !strings.Contains(got.Stderr, word) {
		s.T.Errorf("%v: exit code %d, %q; want %d and %q", args, got.Code, got.Stderr, code, word)
	}
}

// File writes a file to the home directory.
func (s *Shell) File(name, content string) string {
	s.T.Helper()
	path := filepath.Join(s.Home, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.T.Fatal(err)
	}
	return path
}
