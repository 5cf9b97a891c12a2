package input

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"golang.org/x/text/transform"
)

// Line is a line of text without its end.
type Line struct {
	Number int // from 1
	Text   string
}

// LineError says why a line is no text. Other errors of Lines come from its reader.
type LineError struct {
	Number int
	Err    error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d is %v", e.Number, e.Err) }

func (e *LineError) Unwrap() error { return e.Err }

var errOnlyCR = errors.New("ended by a carriage return alone: save the file with LF or CRLF at the end of its lines")

// Lines returns the lines of a stream that are not blank, each as soon as it has arrived. It decodes
// them as Text does, but only \n and \r\n end a line. It ends with an error at a line that is not
// text or has more than maxBytes.
func Lines(r io.Reader, maxBytes int) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		in := bufio.NewReaderSize(r, maxBytes+len(ByteOrderMark+"\r\r\n"))
		start, readErr := in.Peek(1)
		if d := decoder(start); d != nil {
			in = bufio.NewReaderSize(transform.NewReader(in, d), in.Size())
		}
		for number := 1; readErr == nil; number++ {
			var raw []byte
			raw, readErr = in.ReadSlice('\n')
			if readErr != nil && readErr != io.EOF && readErr != bufio.ErrBufferFull {
				break // raw is only a part of a line
			}
			text := strings.TrimRight(strings.TrimPrefix(string(raw), ByteOrderMark), "\r\n")
			err := Check(text)
			switch {
			case number == 1 && readErr != nil && strings.Contains(text, "\r"):
				err = errOnlyCR
			case len(text) > maxBytes || readErr == bufio.ErrBufferFull:
				err = fmt.Errorf("longer than %d bytes", maxBytes)
			}
			if err != nil {
				yield(Line{}, &LineError{number, err})
				return
			}
			if strings.TrimSpace(text) != "" && !yield(Line{number, text}, nil) {
				return
			}
		}
		if readErr != io.EOF {
			yield(Line{}, readErr)
		}
	}
}
