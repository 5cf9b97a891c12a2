package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
)

// The test's binary finds its role in its own name.
const (
	janitorName = "sandbox-janitor"
	initName    = "sandbox-init"
)

// Both roles run during the initialization, which Go keeps on the main thread. A parent death
// signal and a new cgroup namespace belong to the thread that asks for them.
func init() {
	var err error
	switch os.Args[0] {
	case janitorName:
		err = runJanitor(os.Args[1:])
	case initName:
		err = runInit(os.Args[1], os.Args[2:])
	default:
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// self returns a command that runs this binary under another name.
func self(name string, args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0], cmd.Stdout, cmd.Stderr = name, os.Stdout, os.Stderr
	return cmd
}

// runInside runs this binary in a sandbox, and returns when nothing is left of that sandbox.
func runInside(args []string, output io.Writer) error {
	janitor := self(janitorName, args...)
	janitor.Stdout, janitor.Stderr = output, output
	// In its own session, the janitor survives a signal to the process group of the test.
	janitor.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	// Nothing is written to this pipe. Its end tells the janitor that the test has died.
	if _, err := janitor.StdinPipe(); err != nil {
		return err
	}
	return janitor.Run()
}

// runJanitor creates a sandbox, waits for its end, and removes it.
func runJanitor(args []string) (err error) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // An error also means that the test is gone.
		stop <- syscall.SIGHUP
	}()

	dir, err := os.MkdirTemp("", "fastqueue-sandbox-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	hierarchies, err := readHierarchies()
	if err != nil {
		return err
	}
	for _, h := range hierarchies {
		defer func() { err = errors.Join(err, h.remove(filepath.Base(dir))) }()
		if err := h.create(filepath.Base(dir)); err != nil {
			return fmt.Errorf("create a cgroup: %w", err)
		}
	}

	machine := self(initName, append([]string{dir}, args...)...)
	machine.SysProcAttr = &syscall.SysProcAttr{
		Pdeathsig: syscall.SIGKILL,
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID |
			syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
	}
	if err := machine.Start(); err != nil {
		return fmt.Errorf("create the namespaces, which needs CAP_SYS_ADMIN: %w", err)
	}
	go func() {
		<-stop
		_ = machine.Process.Kill() // It fails only if the process has ended.
	}()
	return machine.Wait()
}
