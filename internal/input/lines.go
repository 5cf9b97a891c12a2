package input

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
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

// Lines returns the lines of a stream that are not blank, each as soon as it has arrived. It decodes
// them as ReadFile does, and ends with an error at a line that is not text or has more than
// maxBytes. \r alone ends a line only in a stream without \n.
func Lines(r io.Reader, maxBytes int) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		source := &watchedReader{Reader: newDecoder(r)}
		split := &splitter{source: source, limit: maxBytes + len(ByteOrderMark+"\r\r\n")}
		scanner := bufio.NewScanner(source)
		scanner.Buffer(make([]byte, split.limit), split.limit)
		scanner.Split(split.next)
		tooLong := fmt.Errorf("longer than %d bytes", maxBytes)
		number := 1
		for ; scanner.Scan(); number++ {
			text := strings.TrimRight(strings.TrimPrefix(scanner.Text(), ByteOrderMark), "\r")
			err := Check(text)
			if len(text) > maxBytes {
				err = tooLong
			}
			if err != nil {
				yield(Line{}, &LineError{number, err})
				return
			}
			if strings.TrimSpace(text) != "" && !yield(Line{number, text}, nil) {
				return
			}
		}
		switch err := scanner.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			yield(Line{}, &LineError{number, tooLong})
		case errors.Is(err, errBrokenUTF16):
			yield(Line{}, &LineError{number, err})
		case err != nil:
			yield(Line{}, err)
		}
	}
}

// watchedReader remembers whether a stream broke off before its end.
type watchedReader struct {
	io.Reader
	failed bool
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.failed = err != nil && err != io.EOF
	return n, err
}

// splitter finds the ends of lines.
type splitter struct {
	source *watchedReader
	limit  int  // size of the buffer
	end    byte // 0 until the first line has ended
}

func (s *splitter) next(data []byte, atEOF bool) (advance int, line []byte, err error) {
	switch {
	case s.end != 0:
	case bytes.IndexByte(data, '\n') >= 0:
		s.end = '\n'
	case atEOF || len(data) >= s.limit:
		s.end = '\r'
	default:
		return 0, nil, nil
	}
	if i := bytes.IndexByte(data, s.end); i >= 0 {
		return i + 1, data[:i], nil
	}
	if atEOF && len(data) > 0 && !s.source.failed { // after an error, the rest is only a part of a line
		return len(data), data, nil
	}
	return 0, nil, nil
}
