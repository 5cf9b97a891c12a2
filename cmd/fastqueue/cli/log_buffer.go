package cli

import (
	"bytes"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
)

const (
	// outputBufferBytes is the room for ordinary lines that wait for a reader.
	outputBufferBytes = 4 << 20
	// A write waits up to outputPatience for its line, so that a crash right afterwards cannot lose
	// the line. After one write has waited in vain, no write waits for outputDistrust.
	outputPatience = 5 * time.Millisecond
	outputDistrust = time.Second
	// exitPatience is how long the last lines may delay the end of the process.
	exitPatience = time.Second
)

// vitalLines have more room, as a multiple of outputBufferBytes, because only the log records them.
var vitalLines = map[string]int{
	"the audit trail may lack this record": 2,
	"stack for a bug report":               3,
	"stopping the process":                 3,
	"restarting the node":                  3,
}

// The standard streams of a process that runs for long.
var (
	BufferedStdout = &LogBuffer{to: os.Stdout}
	bufferedStderr = &LogBuffer{to: os.Stderr}
	isLogBuffered  atomic.Bool
)

// BufferedStderr returns standard error for the log of a process that runs for long.
func BufferedStderr() *LogBuffer {
	isLogBuffered.Store(true)
	return bufferedStderr
}

// BufferErrors keeps a blocked log collector from stopping a command that runs for long. A terminal
// stays unbuffered, because only its user can block it.
func BufferErrors(c *cobra.Command) {
	if c.ErrOrStderr() == bufferedStderr.to {
		c.SetErr(BufferedStderr())
	}
}

// FlushLog gives the last lines a second to reach standard error.
func FlushLog() { bufferedStderr.flush(exitPatience) }

// BeginExit writes the last lines of a process that has used BufferedStderr. From then on, the process
// exits with the code within two seconds, even if it hangs while it prints its error.
func BeginExit(code int) {
	if isLogBuffered.Load() {
		FlushLog()
		time.AfterFunc(exitPatience, func() { Exit(code) })
	}
}

// LogBuffer is a standard stream that cannot stop the process. A blocked log collector would otherwise
// block each goroutine that logs, including Raft's main loop. Each Write is one line, which is kept
// or dropped as a whole.
type LogBuffer struct {
	to      io.Writer
	Dropped atomic.Uint64 // lines

	mu    sync.Mutex
	lines [][]byte
	bytes int
	// written is closed when the lines are written. It is nil while no goroutine writes.
	written  chan struct{}
	timedOut time.Time
}

// Write implements io.Writer. It never fails.
func (o *LogBuffer) Write(line []byte) (int, error) {
	if mayWait := o.add(line); mayWait && !o.flush(outputPatience) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.timedOut = time.Now()
	}
	return len(line), nil
}

func (o *LogBuffer) add(line []byte) (mayWait bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if size := o.bytes + len(line); size > outputBufferBytes && size > roomFor(line) {
		o.Dropped.Add(1)
		return false
	}
	o.lines, o.bytes = append(o.lines, bytes.Clone(line)), o.bytes+len(line)
	if o.written != nil {
		return false
	}
	o.written = make(chan struct{})
	go o.writeLines()
	return time.Since(o.timedOut) > outputDistrust
}

func roomFor(line []byte) int {
	for text, factor := range vitalLines {
		if bytes.Contains(line, []byte(text)) {
			return factor * outputBufferBytes
		}
	}
	return outputBufferBytes
}

func (o *LogBuffer) writeLines() {
	for line := o.next(); line != nil; line = o.next() {
		if _, err := o.to.Write(line); err != nil {
			o.Dropped.Add(1)
		}
	}
}

// next returns the oldest line, or nil if the goroutine that writes is to end.
func (o *LogBuffer) next() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.lines) == 0 {
		close(o.written)
		o.lines, o.written = nil, nil
		return nil
	}
	line := o.lines[0]
	o.lines[0], o.lines, o.bytes = nil, o.lines[1:], o.bytes-len(line)
	return line
}

// flush reports whether all lines are written within a limit.
func (o *LogBuffer) flush(limit time.Duration) bool {
	o.mu.Lock()
	written := o.written
	o.mu.Unlock()
	if written == nil {
		return true
	}
	select {
	case <-written:
		return true
	case <-time.After(limit):
		return false
	}
}
