// Package logbuffer keeps a blocked log collector from stopping the process.
package logbuffer

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// outputBufferBytes is the room for ordinary lines that wait for a reader.
	outputBufferBytes = 4 << 20
	// A write waits up to outputPatience for its line, so that a crash right afterwards cannot lose
	// the line. After one write has waited in vain, no write waits for outputDistrust.
	outputPatience = 5 * time.Millisecond
	outputDistrust = time.Second
)

// vitalLines have more room, as a multiple of outputBufferBytes, because only the log records them.
var vitalLines = map[string]int{
	"the audit trail may lack this record": 2,
	"stack for a bug report":               3,
	"stopping the process":                 3,
	"restarting the node":                  3,
}

// Buffer is a standard stream that cannot stop the process. A blocked log collector would otherwise
// block each goroutine that logs, including Raft's main loop. Each Write is one line, which is kept
// or dropped as a whole.
type Buffer struct {
	To      io.Writer
	Dropped atomic.Uint64 // lines

	mu    sync.Mutex
	lines [][]byte
	bytes int
	// written is closed when the lines are written. It is nil while no goroutine writes.
	written  chan struct{}
	timedOut time.Time
}

// Write implements io.Writer. It never fails.
func (o *Buffer) Write(line []byte) (int, error) {
	if mayWait := o.add(line); mayWait && !o.Flush(outputPatience) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.timedOut = time.Now()
	}
	return len(line), nil
}

func (o *Buffer) add(line []byte) (mayWait bool) {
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

func (o *Buffer) writeLines() {
	for line := o.next(); line != nil; line = o.next() {
		if _, err := o.To.Write(line); err != nil {
			o.Dropped.Add(1)
		}
	}
}

// next returns the oldest line, or nil if the goroutine that writes is to end.
func (o *Buffer) next() []byte {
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

// Flush reports whether all lines are written within a limit.
func (o *Buffer) Flush(limit time.Duration) bool {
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
