//go:build long || system

package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestDevQuickStart pastes what dev prints into a shell, also after a restart with the same data.
func TestDevQuickStart(t *testing.T) {
	t.Parallel()
	port, dir := fixture.FreeDevPort(t), t.TempDir()
	dev := startDev(t, port, dir, devEnv(t))
	export := exportOf(t, dev)
	_, text, _ := strings.Cut(dev.Output(), "Then try:")
	commands, _, _ := strings.Cut(text, "To be the admin")
	got := paste(t, export, commands)
	if !strings.HasPrefix(got, "Healthy.") || !strings.Contains(got, "\nhello\n") || !strings.Contains(got, `"name":"jobs"`) {
		t.Errorf("%s\nprints\n%s", commands, got)
	}
	stopDev(t, dev)

	// The data directory decides, also for a user with another home directory.
	if again := exportOf(t, startDev(t, port, dir, devEnv(t))); again != export {
		t.Errorf("dev has printed\n%s\nand after a restart\n%s", export, again)
	}
	if keys := paste(t, export, harness.Program(t)+" auth api-key list"); strings.Count(keys, "fqk_") != 1 {
		t.Errorf("after two starts, the keys are\n%s", keys)
	}

	// The command line is the admin, but any other key still wins over the password.
	other := "export FASTQUEUE_API_KEY=$(fq auth api-key create shop --can 'send jobs')\nfq send jobs a\nfq receive jobs 2>&1 || true"
	if got := paste(t, export, strings.ReplaceAll(other, "fq ", harness.Program(t)+" ")); !strings.Contains(got, `right "receive jobs"`) {
		t.Errorf("with a key that can only send, the commands print\n%s", got)
	}
}

// devEnv returns the variables of a user with a new home directory, in which dev saves its credentials.
func devEnv(t *testing.T) []string {
	home := t.TempDir()
	return []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home}
}

// exportOf returns the export line that dev has printed.
func exportOf(t *testing.T, dev *harness.Process) string {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^ *export .*`).FindAllString(dev.Output(), -1)
	if len(lines) != 1 {
		t.Fatalf("dev has printed %d export lines, want one:\n%s", len(lines), dev.Output())
	}
	return lines[0]
}

// paste runs commands that must succeed after an export line, and returns their output.
func paste(t *testing.T, export, commands string) string {
	t.Helper()
	stdout, stderr, code := harness.RunProgram(t, "/bin/sh", devEnv(t), "set -e\n"+export+"\n"+commands)
	if code != 0 {
		t.Fatalf("code %d from\n%s\n%s%s", code, commands, stdout, stderr)
	}
	return stdout
}

// startDev runs dev and returns when all its nodes are ready and it has said how to reach them.
func startDev(t *testing.T, port int, dir string, env []string) *harness.Process {
	t.Helper()
	t.Cleanup(func() { waitStopped(t, port, dir) }) // its nodes end a moment after it, and write until then
	dev := harness.StartProcess(t, "dev", harness.Program(t), env, []string{"dev", "--data-dir", dir, "--port", strconv.Itoa(port)})
	dev.Says("TOKEN=")
	for i := range fixture.DevNodes {
		if err := readyAt(t, port+i*fixture.DevPortStep); err != nil {
			t.Errorf("node %d, of which dev says that it is ready: %v", i, err)
		}
	}
	return dev
}

// stopDev sends Ctrl-C as a supervisor would: to the process alone, which must stop its children itself.
func stopDev(t *testing.T, dev *harness.Process) {
	t.Helper()
	dev.MustSignal(syscall.SIGINT)
	if code := dev.MustWait(); code != 0 {
		t.Errorf("dev ended with code %d, want 0", code)
	}
}

// waitStopped waits until all ports of dev are free and no node has a lock on its data directory.
func waitStopped(t *testing.T, port int, dir string) {
	t.Helper()
	for i := range fixture.DevNodes {
		must(t, nodes.Until(context.Background(), harness.Patience, fmt.Sprintf("node %d has stopped", i), func() error { // also after the test
			if err := readyAt(t, port+i*fixture.DevPortStep); !errors.Is(err, syscall.ECONNREFUSED) {
				return fmt.Errorf("still there: %v", err)
			}
			return unlocked(filepath.Join(dir, fmt.Sprintf("node%d", i+1), "log", "LOCK"))
		}))
	}
}

// unlocked returns an error while a process holds the lock on a file, if there is one.
func unlocked(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), f.Close())
}

// readyAt asks the node at a loopback port whether it is ready.
func readyAt(t *testing.T, port int) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/readyz", port), nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", answer.StatusCode)
	}
	return nil
}
