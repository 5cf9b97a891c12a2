package systemtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestDevQuickStart pastes what dev prints into a shell.
func TestDevQuickStart(t *testing.T) {
	dev := startDev(t, fixture.FreeDevPort(t), t.TempDir())
	_, text, found := strings.Cut(dev.Output(), "in the same directory:")
	commands, _, _ := strings.Cut(text, "The same with curl")
	if !found || strings.Count(commands, "\n") < 5 {
		t.Fatalf("dev prints no quick start:\n%s", dev.Output())
	}
	stdout, stderr, code := runProgram(t, "/bin/sh", []string{"XDG_CONFIG_HOME=" + t.TempDir()}, "set -e\n"+commands)
	if code != 0 || !strings.HasPrefix(stdout, "Healthy.") || !strings.Contains(stdout, "hello") {
		t.Errorf("code %d from\n%s\n%s%s", code, commands, stdout, stderr)
	}
}

// startDev runs dev and returns when all its nodes are ready and it has said how to reach them.
func startDev(t *testing.T, port int, dir string) *process {
	t.Helper()
	t.Cleanup(func() { waitStopped(t, port, dir) }) // its nodes end a moment after it, and write until then
	dev := startProcess(t, "dev", plainBinary(t), testEnv(), []string{"dev", "--data-dir", dir, "--port", strconv.Itoa(port)})
	dev.says("curl")
	for i := range fixture.DevNodes {
		if err := readyAt(t, port+i*fixture.DevPortStep); err != nil {
			t.Errorf("node %d, of which dev says that it is ready: %v", i, err)
		}
	}
	return dev
}

// waitStopped waits until all ports of dev are free and no node has a lock on its data directory.
func waitStopped(t *testing.T, port int, dir string) {
	t.Helper()
	for i := range fixture.DevNodes {
		must(t, nodes.Until(context.Background(), patience, fmt.Sprintf("node %d has stopped", i), func() error { // also after the test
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
