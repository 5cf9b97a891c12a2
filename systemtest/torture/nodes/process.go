package nodes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Process is a program whose output goes to a file. All methods are safe for concurrent use.
type Process struct {
	Name string

	cmd     *exec.Cmd
	logPath string
	begin   int64         // offset of its output in the file
	done    chan struct{} // closed after the exit
	err     error         // result of cmd.Wait; valid after done
}

// StartProcess starts a command and appends its output to logPath. On Linux, the kernel kills the
// process when this program exits. If launch is not nil, it replaces cmd.Start.
func StartProcess(name string, cmd *exec.Cmd, logPath string, launch func(*exec.Cmd) error) (*Process, error) {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open log of %s: %w", name, err)
	}
	defer log.Close()
	begin, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, fmt.Errorf("open log of %s: %w", name, err)
	}
	p := &Process{Name: name, cmd: cmd, logPath: logPath, begin: begin, done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = log, log
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = DiesWithParent()
	}
	if launch == nil {
		launch = (*exec.Cmd).Start
	}
	if err := launch(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
	}()
	return p, nil
}

// Signal sends a signal. It returns nil if the process has already exited.
func (p *Process) Signal(s syscall.Signal) error {
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("send %s to %s: %w", s, p.Name, err)
	}
	return nil
}

// Kill sends SIGKILL and waits for the exit.
func (p *Process) Kill() error {
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return nil
}

func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Wait waits for the exit and returns the exit code, or -1 after a signal.
func (p *Process) Wait(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("%s is still running: %w", p.Name, ctx.Err())
	}
}

// Result describes how the process exited. It returns "" while the process is running.
func (p *Process) Result() string {
	if !p.Exited() {
		return ""
	}
	return p.cmd.ProcessState.String()
}

func (p *Process) PID() int { return p.cmd.Process.Pid }

// Output returns the output so far.
func (p *Process) Output() string {
	b, err := os.ReadFile(p.logPath)
	if err != nil {
		return err.Error()
	}
	return string(b[min(p.begin, int64(len(b))):])
}

// LastOutput returns the last 2 KiB of the output.
func (p *Process) LastOutput() string {
	text := p.Output()
	return text[max(0, len(text)-2<<10):]
}

// WaitOutput waits until the output contains text.
func (p *Process) WaitOutput(ctx context.Context, text string) error {
	return Until(ctx, CatchUpTimeout, p.Name+" prints "+text, func() error {
		ended := p.Exited() // checked first, because the last output may come just before the exit
		switch {
		case strings.Contains(p.Output(), text):
			return nil
		case ended:
			return Permanent(fmt.Errorf("the process exited without it: %s\n%s", p.Result(), p.LastOutput()))
		}
		return fmt.Errorf("not printed yet")
	})
}

// ExitCode returns the exit code, or -1 after a signal.
func (p *Process) ExitCode() (code int, ended bool) {
	if !p.Exited() {
		return 0, false
	}
	return p.cmd.ProcessState.ExitCode(), true
}

// program is the import path of FastQueue.
const program = "github.com/fastqueue/fastqueue/cmd/fastqueue"

// Build builds FastQueue with the settings of a release, and extra flags for go build. Call it inside the repository.
func Build(ctx context.Context, path string, flags ...string) error {
	root, err := Repository(ctx)
	if err != nil {
		return err
	}
	return BuildWith(ctx, filepath.Join(root, "scripts/go.sh"), path, flags...)
}

// BuildWith is like Build, but runs another command in place of scripts/go.sh.
func BuildWith(ctx context.Context, goCommand, path string, flags ...string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	// Linking takes seconds, and only "go run" caches its result. With -exec, it copies the program instead of running it.
	args := append(append([]string{"run", "-exec", "cp -f"}, flags...), program, path)
	out, err := exec.CommandContext(ctx, goCommand, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build fastqueue: %w\n%s", err, out)
	}
	return nil
}

// Repository returns the root directory of the checkout.
func Repository(ctx context.Context) (string, error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("find repository: %w\n%s", err, errs.String())
	}
	return strings.TrimSpace(string(out)), nil
}
