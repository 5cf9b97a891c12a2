package watchdog

import (
	"bufio"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestHangingCallIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, hung := time.Now(), make(chan time.Time, 2)
		Watch(5*time.Second, func() { hung <- time.Now() })
		if took := (<-hung).Sub(began); took != 5*time.Second {
			t.Errorf("noticed after %s", took)
		}
		stop := Watch(5*time.Second, func() { hung <- time.Now() })
		<-time.After(4999 * time.Millisecond)
		stop()
		<-time.After(time.Minute)
		if len(hung) != 0 {
			t.Error("a call that came back counts as hanging")
		}
	})
}

func TestCallHangsOnlyAfterItsLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Uint64
		hung := make(chan time.Time, 1)
		WatchProgress(5*time.Second, steps.Load, func() { hung <- time.Now() })
		for range 10 {
			<-time.After(4 * time.Second)
			steps.Add(1)
		}
		last := time.Now()
		if took := (<-hung).Sub(last); took < 5*time.Second || took > 6*time.Second {
			t.Errorf("noticed %s after the last step", took)
		}
	})
}

// childVariable turns this test binary into the process that is suspended.
const childVariable = "WATCHDOG_CHILD"

// TestSuspendedProcessIsNotReported suspends a process with SIGSTOP for longer than the limit.
func TestSuspendedProcessIsNotReported(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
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

const childLimit = 3 * time.Second

// watchInChild watches a call that returns when there is input.
func watchInChild() {
	hung, back := make(chan bool), make(chan bool)
	stop := Watch(childLimit, func() { hung <- true })
	os.Stdout.WriteString("watching\n")
	go func() {
		bufio.NewScanner(os.Stdin).Scan()
		back <- true
	}()
	select {
	case <-hung:
		os.Stdout.WriteString("hung\n")
	case <-back:
		stop()
		os.Stdout.WriteString("back\n")
	}
	os.Exit(0)
}
