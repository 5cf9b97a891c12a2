package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"
)

const (
	// lastOutput is how long to wait for standard output that is not kept, if children of the command keep it open.
	lastOutput = 100 * time.Millisecond
	// A child such as a filter can still pass on output of the command. So kept output is read until it
	// has been silent for quietTime, but no longer than lateOutput.
	quietTime  = time.Second
	lateOutput = 10 * time.Second
	// maxPipeBytes is the most that a pipe can hold with the default settings of Linux.
	maxPipeBytes = 1 << 20
)

// outputPipe copies the standard output or the standard error of a command. A command can leave
// children in the background, so the pipe can stay open after the job.
type outputPipe struct {
	file, reader *os.File      // the command writes to file
	complete     chan struct{} // closed after end, when all output of the command is copied

	mu     sync.Mutex
	latest time.Time // when children can add no more output; zero while the command runs
	isOver bool      // that time or quietTime has passed, so the reader must get no further deadline
}

// newOutputPipe copies the output to one writer until it is complete, and then to another.
func newOutputPipe(to, later tee) (*outputPipe, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("output of the command: %w", err)
	}
	p := &outputPipe{file: w, reader: r, complete: make(chan struct{})}
	go func() {
		defer r.Close()
		// On a busy machine, the last output can still be in the pipe after the deadline.
		if _, err := io.Copy(to, p); errors.Is(err, os.ErrDeadlineExceeded) {
			p.clearDeadline()
			_, _ = io.Copy(to, io.LimitReader(unread{r}, maxPipeBytes))
		}
		close(p.complete)
		_, _ = io.Copy(later, r)
	}()
	return p, nil
}

// end tells the pipe that its command has exited, and for how long its children may add output.
func (p *outputPipe) end(patience time.Duration) {
	p.file.Close()
	p.mu.Lock()
	p.latest = time.Now().Add(patience)
	p.mu.Unlock()
	p.setDeadline()
}

// await waits until the output is copied. When the job must end, the children get no more time.
func (p *outputPipe) await(ctx context.Context, hurry <-chan struct{}) {
	select {
	case <-p.complete:
		return
	case <-ctx.Done():
	case <-hurry:
	}
	p.end(lastOutput)
	<-p.complete
}

func (p *outputPipe) setDeadline() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.latest.IsZero() && !p.isOver {
		_ = p.reader.SetReadDeadline(time.Now().Add(min(quietTime, time.Until(p.latest)))) // it fails if the copy has ended
	}
}

// clearDeadline keeps the pipe open for the children, because a write to a closed pipe would kill them.
func (p *outputPipe) clearDeadline() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isOver = true
	_ = p.reader.SetReadDeadline(time.Time{})
}

// Read implements io.Reader.
func (p *outputPipe) Read(b []byte) (int, error) {
	p.setDeadline()
	return p.reader.Read(b)
}

// unread reads what a pipe holds now, and ends instead of waiting for more.
type unread struct{ pipe *os.File }

func (u unread) Read(p []byte) (n int, err error) {
	raw, err := u.pipe.SyscallConn()
	if err == nil {
		err = raw.Read(func(fd uintptr) bool {
			n, _ = syscall.Read(int(fd), p) // the pipe does not block
			return true
		})
	}
	if n <= 0 {
		return 0, io.EOF
	}
	return n, err
}

// tee writes to several writers. It ignores their errors, so that a full disk ends no command.
type tee []io.Writer

// Write implements io.Writer.
func (t tee) Write(p []byte) (int, error) {
	for _, w := range t {
		_, _ = w.Write(p)
	}
	return len(p), nil
}

// wholeCharacters holds back the first bytes of a character until the others have come. Two pipes
// write to the output of a job, and one must not write into the middle of the other's character.
type wholeCharacters struct {
	to   io.Writer
	held []byte
}

// Write implements io.Writer.
func (w *wholeCharacters) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	whole := len(w.held)
	for i := max(0, whole-utf8.UTFMax+1); i < whole; i++ {
		if !utf8.FullRune(w.held[i:]) {
			whole = i
		}
	}
	_, err := w.to.Write(w.held[:whole])
	w.held = append(w.held[:0], w.held[whole:]...)
	return len(p), err
}
