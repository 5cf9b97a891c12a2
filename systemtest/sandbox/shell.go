package sandbox

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// commandTimeout ends commands that hang. A rolling upgrade of five pods takes some minutes.
const commandTimeout = 10 * time.Minute

// Shell runs commands with Bash, as a user of the sandbox would.
type Shell struct {
	T   testing.TB
	Dir string   // the working directory, which also keeps the login
	Env []string // in addition to the environment of the test
}

// NewShell returns a shell in an empty directory. Its command "fastqueue" is harness.Program.
func NewShell(t testing.TB) *Shell {
	t.Helper()
	if !isInside() {
		t.Fatal("call sandbox.Enter first")
	}
	dir, bin := t.TempDir(), t.TempDir()
	harness.Must(t, os.Symlink(harness.Program(t), filepath.Join(bin, "fastqueue")))
	return &Shell{t, dir, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "XDG_CONFIG_HOME=" + dir}}
}

// Command returns a process that runs commands until one fails.
func (s *Shell) Command(ctx context.Context, commands string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", commands)
	cmd.Dir, cmd.Env = s.Dir, append(os.Environ(), s.Env...)
	cmd.WaitDelay = 10 * time.Second // for the children of a killed shell, which keep its output open
	return cmd
}

// Try runs commands, and returns their standard output. The error has both outputs.
func (s *Shell) Try(commands string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := s.Command(ctx, commands)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", commands, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// Run runs commands that must succeed, and returns their standard output.
func (s *Shell) Run(commands string) string {
	s.T.Helper()
	out, err := s.Try(commands)
	harness.Must(s.T, err)
	return out
}
