package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// ByteOrderMark is the invisible character with which programs on Windows begin a file.
const ByteOrderMark = "\ufeff"

// The errors for text in another encoding. They complete a sentence such as "line 3 is".
var (
	ErrUTF16   = errors.New("UTF-16 or UTF-32 text: save it as UTF-8")
	ErrNotUTF8 = errors.New("not UTF-8 text: save it as UTF-8")

	errBrokenUTF16 = errors.New("UTF-16 text with an incomplete character: save it as UTF-8")
)

// Check returns ErrUTF16 or ErrNotUTF8 unless a text is UTF-8. Without a byte-order mark, it knows
// UTF-16 by its many NUL bytes.
func Check(text string) error {
	switch nul := strings.Count(text, "\x00"); {
	case strings.HasPrefix(text, "\xff\xfe"), strings.HasPrefix(text, "\xfe\xff"), 3*nul >= len(text) && nul < len(text):
		return ErrUTF16
	case !utf8.ValidString(text):
		return ErrNotUTF8
	}
	return nil
}

// Decode removes the byte-order mark of a text, and converts UTF-16 with such a mark to UTF-8. It
// rejects other UTF-16. The rest stays as it is, because a file may have comments in any encoding.
func Decode(content []byte) ([]byte, error) {
	if bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff")) {
		var err error
		if content, err = io.ReadAll(newDecoder(bytes.NewReader(content))); err != nil {
			return nil, err
		}
	}
	content = bytes.TrimPrefix(content, []byte(ByteOrderMark))
	if bytes.IndexByte(content, 0) >= 0 && errors.Is(Check(string(content)), ErrUTF16) {
		return nil, ErrUTF16
	}
	return content, nil
}

// maxFileBytes stops ReadFile at a device or at a large file that was named by mistake.
const maxFileBytes = 16 << 20

// ReadFile returns the decoded content of a small text file, with \n at the end of its lines and
// without byte-order marks at their start, where joined files have them. Errors name the file.
func ReadFile(path string) ([]byte, error) {
	content, err := readSmall(path)
	if err != nil {
		return nil, err
	}
	if content, err = Decode(content); err != nil {
		return nil, fmt.Errorf("%s is %w", path, err)
	}
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	return []byte(strings.ReplaceAll(lines, "\n"+ByteOrderMark, "\n")), nil
}

func readSmall(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return nil, fmt.Errorf("%s has more than %d MiB: check that it is the right file", path, maxFileBytes>>20)
	}
	return content, err
}

// decoder converts a stream to UTF-8 if it begins with a byte-order mark of UTF-16. It never waits
// for more input while it has a character.
type decoder struct {
	in      *bufio.Reader
	begun   bool
	order   binary.ByteOrder // nil: the stream is not UTF-16
	decoded []byte           // not yet returned
	err     error            // comes after decoded
}

func newDecoder(r io.Reader) *decoder { return &decoder{in: bufio.NewReader(r)} }

func (d *decoder) Read(p []byte) (int, error) {
	if !d.begun {
		d.begun, d.err = true, d.findOrder()
	}
	if d.order == nil && d.err == nil {
		return d.in.Read(p)
	}
	for d.err == nil && (len(d.decoded) == 0 || len(d.decoded) < len(p) && d.in.Buffered() >= 4) {
		var r rune
		if r, d.err = d.next(); d.err == nil {
			d.decoded = utf8.AppendRune(d.decoded, r)
		}
	}
	if len(d.decoded) == 0 {
		return 0, d.err
	}
	n := copy(p, d.decoded)
	d.decoded = d.decoded[n:]
	return n, nil
}

func (d *decoder) findOrder() error {
	if first, err := d.in.Peek(1); err != nil || first[0] < 0xfe {
		return err
	}
	switch mark, _ := d.in.Peek(2); string(mark) { // one byte alone is invalid UTF-8, which the caller finds
	case "\xff\xfe":
		d.order = binary.LittleEndian
	case "\xfe\xff":
		d.order = binary.BigEndian
	}
	return nil
}

// next reads one character of UTF-16.
func (d *decoder) next() (rune, error) {
	var b [2]byte
	if _, err := io.ReadFull(d.in, b[:]); errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, errBrokenUTF16
	} else if err != nil {
		return 0, err
	}
	r := rune(d.order.Uint16(b[:]))
	if !utf16.IsSurrogate(r) {
		return r, nil
	}
	_, err := io.ReadFull(d.in, b[:])
	if r = utf16.DecodeRune(r, rune(d.order.Uint16(b[:]))); err != nil || r == utf8.RuneError {
		return 0, errBrokenUTF16
	}
	return r, nil
}

// IsLabel reports whether a text can be a group, a deduplication key or an idempotency key: 1 to
// most bytes of printable UTF-8, spaces included.
func IsLabel(text string, most int) bool {
	if text == "" || len(text) > most || !utf8.ValidString(text) {
		return false
	}
	for _, c := range text {
		if (c < ' ' || c > '~') && !isPrintable(c) {
			return false
		}
	}
	return true
}

// isPrintable accepts characters that are newer than Go's tables. Of the invisible ones, it
// accepts only those that are parts of words and of emoji.
func isPrintable(c rune) bool {
	const firstTag, lastTag = 0xe0020, 0xe007f // spell the regions of flags
	if unicode.Is(unicode.Join_Control, c) || firstTag <= c && c <= lastTag {
		return true
	}
	return !unicode.In(c, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}
