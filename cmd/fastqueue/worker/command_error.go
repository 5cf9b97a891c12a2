package worker

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

const (
	maxErrorLines = 10
	maxReason     = 150                    // bytes of the last line before the status
	maxErrorText  = 2 << 10                // bytes of these lines
	lastOutput    = 100 * time.Millisecond // how long to wait for output if children of the command still run
)

// commandError is the error of a command that did not exit with 0.
type commandError struct {
	status string // such as "exit code 3"
	output string // the last lines of its standard error
}

// Error begins with the last line of the output, which usually names the kind of failure. A long line
// is shortened there, because the cluster keeps only the beginning of older errors.
func (e *commandError) Error() string {
	if e.output == "" {
		return e.status
	}
	i := strings.LastIndexByte(e.output, '\n')
	last, others := e.output[i+1:], e.output[:i+1]
	if len(last) > maxReason {
		last, others = strings.ToValidUTF8(last[:maxReason], "")+"...", e.output
	}
	return strings.TrimSuffix(last+" ("+e.status+")\n"+others, "\n")
}

// withOutput adds the last lines of standard error to the error of a command.
func withOutput(err error, stderr *errorOutput) error {
	e, ok := errors.AsType[*exec.ExitError](err)
	switch {
	case !ok:
		return err
	case e.Exited():
		return &commandError{fmt.Sprintf("exit code %d", e.ExitCode()), stderr.lines()}
	}
	return &commandError{strings.ReplaceAll(e.Error(), ":", ""), stderr.lines()} // such as "signal killed"
}

// withoutOutput returns the text of an error without the output of a command, which was printed
// before.
func withoutOutput(err error) string {
	if e, ok := errors.AsType[*commandError](err); ok {
		return strings.TrimSuffix(err.Error(), e.Error()) + e.status
	}
	return err.Error()
}

// errorOutput copies the standard error of a command and remembers its end. A command can leave
// children that still write.
type errorOutput struct {
	to    io.Writer
	ended chan struct{}

	mu   sync.Mutex
	tail []byte
}

// newErrorOutput returns the file for the command, which the caller must close.
func newErrorOutput(to io.Writer) (*errorOutput, *os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, fmt.Errorf("standard error of the command: %w", err)
	}
	o := &errorOutput{to: to, ended: make(chan struct{})}
	go func() {
		defer close(o.ended)
		defer r.Close()
		_, _ = io.Copy(o, r) // the command continues if nobody reads its output
	}()
	return o, w, nil
}

// Write implements io.Writer.
func (o *errorOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	o.tail = append(o.tail, p...)
	o.tail = o.tail[max(0, len(o.tail)-maxErrorText):]
	o.mu.Unlock()
	return o.to.Write(p)
}

// lines returns the last lines after the command has ended.
func (o *errorOutput) lines() string {
	select {
	case <-o.ended:
	case <-time.After(lastOutput):
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	text := o.tail
	if _, complete, found := bytes.Cut(text, []byte("\n")); found && len(text) == maxErrorText {
		text = complete
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-maxErrorLines):], "\n")
}
