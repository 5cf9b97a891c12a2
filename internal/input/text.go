package input

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"
)

// ByteOrderMark is the invisible character with which programs on Windows begin a file.
const ByteOrderMark = "\ufeff"

// ErrNotUTF8 is the error for text in another encoding. It completes a sentence such as "line 3 is".
var ErrNotUTF8 = errors.New("not UTF-8 text: save it as UTF-8, and not as UTF-16")

// Check returns ErrNotUTF8 unless a text is UTF-8 without NUL characters.
func Check(text string) error {
	if !utf8.ValidString(text) || strings.IndexByte(text, 0) >= 0 {
		return ErrNotUTF8
	}
	return nil
}

// decoder converts UTF-16 with a byte-order mark to UTF-8. The library replaces a broken character
// with U+FFFD, so decoder turns that into NUL, which Check rejects. It returns nil for a text whose
// first byte cannot begin such a mark.
func decoder(start []byte) transform.Transformer {
	if len(start) == 0 || start[0] < 0xfe {
		return nil
	}
	return transform.Chain(unicode.BOMOverride(transform.Nop), runes.Map(func(r rune) rune {
		if r == utf8.RuneError {
			return 0
		}
		return r
	}))
}

// Text returns the content of a file as UTF-8, with \n at the end of its lines and without
// byte-order marks at their start, where joined files have them. If a line is not text, it returns
// the content and a *LineError.
func Text(content []byte) (string, error) {
	if d := decoder(content); d != nil {
		content, _, _ = transform.Bytes(d, content) // the decoder never fails
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	text = strings.ReplaceAll(strings.TrimPrefix(text, ByteOrderMark), "\n"+ByteOrderMark, "\n")
	number := 0
	for line := range strings.Lines(text) {
		number++
		if err := Check(line); err != nil {
			return text, &LineError{number, err}
		}
	}
	return text, nil
}

// ReadFile returns the Text of a file with keys or secrets. Errors name the file.
func ReadFile(path string) (string, error) {
	content, err := ReadBytes(path, 1)
	if err != nil {
		return "", err
	}
	text, err := Text(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// ReadBytes is os.ReadFile with a limit, which stops it at a device or at a large file that was
// named by mistake.
func ReadBytes(path string, maxMiB int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, int64(maxMiB)<<20+1))
	if len(content) > maxMiB<<20 {
		return nil, fmt.Errorf("%s has more than %d MiB: check that it is the right file", path, maxMiB)
	}
	return content, err
}
