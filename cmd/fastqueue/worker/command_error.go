package worker

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
)

const (
	maxErrorLines = 10
	maxReason     = 150     // bytes of the last line before the status
	maxErrorText  = 2 << 10 // bytes of these lines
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

// withOutput adds the last lines of standard error to the exit status of a command.
func withOutput(e *exec.ExitError, stderr *errorTail) error {
	if e.Exited() {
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

// errorTail remembers the end of the standard error of a command, whose children can still write.
type errorTail struct {
	mu   sync.Mutex
	tail []byte
}

// Write implements io.Writer.
func (o *errorTail) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tail = append(o.tail, p...)
	o.tail = o.tail[max(0, len(o.tail)-maxErrorText):]
	return len(p), nil
}

// lines returns the last lines.
func (o *errorTail) lines() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	text := o.tail
	if _, complete, found := bytes.Cut(text, []byte("\n")); found && len(text) == maxErrorText {
		text = complete
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-maxErrorLines):], "\n")
}
