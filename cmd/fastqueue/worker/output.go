package worker

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// progressDescriptor is the descriptor of the first extra file of a process. Some shells can only redirect to one digit.
const progressDescriptor = "3"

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

// readProgress reports each line that is not empty, and shortens long ones. A carriage return also ends a line, as in progress meters.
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
				_ = report(strings.ToValidUTF8(string(line), "?")) // it is valid and short enough
				line = line[:0]
			case !ends && len(line) < client.MaxProgressBytes:
				line = append(line, b)
			}
		}
		if err != nil {
			return
		}
	}
}

// resultOutput collects the standard output of a command. It stores one byte more than a result can have, and discards the rest.
type resultOutput struct {
	pipe     *os.File
	text     bytes.Buffer  // belongs to collect until complete is closed
	complete chan struct{} // closed when text has all that the command has written
}

// newResultOutput returns the file for the command, which the caller must close.
func newResultOutput() (*resultOutput, *os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, fmt.Errorf("standard output of the command: %w", err)
	}
	o := &resultOutput{pipe: r, complete: make(chan struct{})}
	go o.collect()
	return o, w, nil
}

func (o *resultOutput) collect() {
	defer o.pipe.Close()
	rest := &io.LimitedReader{R: o.pipe, N: client.MaxResultBytes + 1}
	_, err := o.text.ReadFrom(rest)
	if errors.Is(err, os.ErrDeadlineExceeded) { // on a busy machine, the end of the result can still be in the pipe
		_ = o.pipe.SetReadDeadline(time.Time{})
		rest.R = unread{o.pipe}
		_, _ = o.text.ReadFrom(rest)
	}
	close(o.complete)
	_, _ = io.Copy(io.Discard, o.pipe) // the command and its children must not block
}

// result returns the output after the command has ended. It does not wait for children that the command has left in the background.
func (o *resultOutput) result() (string, error) {
	select {
	case <-o.complete:
	case <-time.After(lastOutput):
		_ = o.pipe.SetReadDeadline(time.Now()) // it fails if collect has ended
		<-o.complete
	}
	switch {
	case o.text.Len() > client.MaxResultBytes:
		return "", fmt.Errorf("result too large: the command has printed more than %s, so store its output elsewhere and print the address", cli.DataSize(client.MaxResultBytes))
	case !utf8.Valid(o.text.Bytes()):
		return "", errors.New("result not valid: the command must print text in UTF-8, so encode binary data, for example with base64")
	}
	return o.text.String(), nil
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
