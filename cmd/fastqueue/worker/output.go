package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// progressDescriptor is the descriptor of the first extra file of a process. Some shells can only redirect to one digit.
const progressDescriptor = "3"

// reasonTime is how long a failed job waits for the end of its standard error.
const reasonTime = 500 * time.Millisecond

// newProgressFile returns the file to which a command writes its progress. The caller must close it.
func newProgressFile(report func(string) error) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("progress of the command: %w", err)
	}
	go func() {
		defer r.Close()
		readProgress(r, report)
	}()
	return w, nil
}

// readProgress reports each line that is not empty, or at least the end of a long one, which is all that a job keeps.
// A carriage return also ends a line, as in progress meters.
func readProgress(r io.Reader, report func(string) error) {
	var line []byte
	for chunk := make([]byte, client.MaxProgressBytes); ; {
		n, err := r.Read(chunk)
		text := chunk[:n]
		if err != nil {
			text = append(text, '\n')
		}
		for _, b := range text {
			switch ends := b == '\n' || b == '\r'; {
			case ends && len(line) > 0:
				_ = report(strings.ToValidUTF8(string(line), "?")) // it is valid
				line = line[:0]
			case !ends:
				line = append(line[max(0, len(line)-2*client.MaxProgressBytes):], b)
			}
		}
		if err != nil {
			return
		}
	}
}

// commandOutput passes the output of one command to the worker's own output, and to the job.
type commandOutput struct {
	stdout     io.Writer     // The command writes its standard output here.
	pipes      []*outputPipe // The first has standard error. A second one has standard output.
	isRequired bool          // the job must not end before the pipes are copied
	errorTail  errorTail
	result     *resultOutput // nil: the job gets no result
}

// newCommandOutput returns the output for the command of a job. The caller must call end.
func (r *runner) newCommandOutput(d *client.Delivery) (*commandOutput, error) {
	o := &commandOutput{stdout: cli.Unprotected(r.c.OutOrStdout()), isRequired: r.keepOutput}
	targets := []tee{{&o.errorTail, cli.Unprotected(r.c.ErrOrStderr())}}
	if r.keepOutput {
		targets[0] = append(tee{&wholeCharacters{to: d.Output()}}, targets[0]...)
	}
	switch {
	case r.result && d.IsKept():
		o.result = &resultOutput{otherwise: o.stdout}
		targets = append(targets, tee{o.result})
	case r.keepOutput && !r.result:
		targets = append(targets, tee{&wholeCharacters{to: d.Output()}, o.stdout})
	}
	for i, to := range targets {
		later := to
		if i > 0 && o.result != nil { // what a daemon prints later is no part of the result
			later = tee{o.stdout}
		}
		pipe, err := newOutputPipe(to, later)
		if err != nil {
			o.end(context.Background(), nil, false)
			return nil, err
		}
		o.pipes = append(o.pipes, pipe)
	}
	if len(o.pipes) > 1 {
		o.stdout = o.pipes[1].file
	}
	return o, nil
}

// end waits for the last output of a command that has exited. If only the reason of a failure needs
// standard error, a blocked log collector delays the job by at most reasonTime.
func (o *commandOutput) end(ctx context.Context, hurry <-chan struct{}, hasFailed bool) {
	for i, pipe := range o.pipes {
		if i > 0 && o.result != nil {
			pipe.end(lastOutput)
		} else {
			pipe.end(lateOutput)
		}
	}
	for i, pipe := range o.pipes {
		if i > 0 || o.isRequired {
			pipe.await(ctx, hurry)
		} else if hasFailed {
			select {
			case <-pipe.complete:
			case <-time.After(reasonTime):
			}
		}
	}
}

// resultOutput collects the standard output of a command. Output that does not become a result goes to another writer.
type resultOutput struct {
	mu         sync.Mutex
	otherwise  io.Writer
	text       []byte
	isPassedOn bool // the output can no longer become a result
}

// Write implements io.Writer.
func (o *resultOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.text = append(o.text, p...); o.isPassedOn || len(o.text) > client.MaxResultBytes {
		o.passOn()
	}
	return len(p), nil
}

// passOn gives up the result. The caller holds the mutex.
func (o *resultOutput) passOn() {
	_, _ = o.otherwise.Write(o.text) // as in a tee
	o.text, o.isPassedOn = o.text[:0], true
}

// take returns the result of a command that has ended with err. A result that cannot be stored ends
// the attempts of the job, because the next one would do the work again for nothing.
func (o *resultOutput) take(err error) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	result := ""
	switch {
	case err != nil:
	case o.isPassedOn:
		err = client.GiveUp(fmt.Errorf("result too large: the command has printed more than %s, so store its output elsewhere and print the address", cli.DataSize(client.MaxResultBytes)))
	case !utf8.Valid(o.text):
		err = client.GiveUp(errors.New("result not valid: the command must print text in UTF-8, so encode binary data, for example with base64"))
	default:
		result, o.text = string(o.text), nil
	}
	o.passOn()
	return result, err
}
