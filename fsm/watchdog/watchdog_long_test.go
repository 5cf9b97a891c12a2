//go:build long

package watchdog

import (
	"bufio"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// TestSuspendedProcessIsNotReported suspends a process with SIGSTOP for longer than the limit.
func TestSuspendedProcessIsNotReported(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		watchInChild()
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSuspendedProcessIsNotReported$")
	child.Env = append(os.Environ(), childVariable+"=1")
	input, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	if !lines.Scan() || lines.Text() != "watching" {
		t.Fatalf("the child says %q", lines.Text())
	}
	if err := child.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	<-time.After(2 * childLimit)
	if _, err := input.Write([]byte("back\n")); err != nil { // the call returns as soon as the process continues
		t.Fatal(err)
	}
	if err := child.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if !lines.Scan() || lines.Text() != "back" {
		t.Errorf("the child says %q, want that the call came back", lines.Text())
	}
	if err := child.Wait(); err != nil {
		t.Error(err)
	}
}
