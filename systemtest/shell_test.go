package systemtest

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

// shell runs the program like a user, with its own home directory.
type shell struct {
	t      *testing.T
	binary string
	home   string
	dir    string // where it runs; empty: the directory of the test
	env    []string
}

func newShell(t *testing.T, n *testNode) *shell {
	t.Helper()
	home := t.TempDir()
	return &shell{t: t, binary: n.c.Binary, home: home, env: []string{"XDG_CONFIG_HOME=" + home, "FASTQUEUE_URL=" + n.URL()}}
}

// said is the result of a command.
type said struct {
	stdout, stderr string
	code           int
}

// run runs a command with the given standard input.
func (s *shell) run(stdin string, args ...string) said {
	s.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(s.binary, args...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), s.env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	cmd.SysProcAttr = nodes.DiesWithParent()
	err := cmd.Run()
	if _, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		s.t.Fatalf("%v: %v", args, err)
	}
	return said{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// ok runs a command that must succeed, and returns its output.
func (s *shell) ok(args ...string) string {
	s.t.Helper()
	got := s.run("", args...)
	if got.code != 0 {
		s.t.Fatalf("%v: exit code %d, %s", args, got.code, got.stderr)
	}
	return got.stdout
}

// refused runs a command that must fail with an exit code and print a text.
func (s *shell) refused(code int, word string, args ...string) {
	s.t.Helper()
	got := s.run("", args...)
	if got.code != code || !strings.Contains(got.stderr, word) {
		s.t.Errorf("%v: exit code %d, %q; want %d and %q", args, got.code, got.stderr, code, word)
	}
}

// file writes a file to the home directory.
func (s *shell) file(name, content string) string {
	s.t.Helper()
	path := filepath.Join(s.home, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}
