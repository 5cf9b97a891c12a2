package codec

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
)

// AppendText appends a text after its length. CutText reads it.
func AppendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// CutText returns the text at the beginning of b, and the rest.
func CutText(b []byte) (text string, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return "", nil, false
	}
	return string(b[n : n+int(size)]), b[n+int(size):], true
}

// CutNumbers fills numbers from the beginning of b, and returns the rest.
func CutNumbers(b []byte, numbers []uint64) (rest []byte, ok bool) {
	for i := range numbers {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, false
		}
		numbers[i], b = v, b[n:]
	}
	return b, true
}

// BitIf returns bit if isSet is true, and otherwise 0.
func BitIf(isSet bool, bit uint64) uint64 {
	if isSet {
		return bit
	}
	return 0
}

// Shorten cuts text to a number of bytes without splitting a character.
func Shorten(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "")
}

// LastBytes returns the whole characters among the last n bytes of a text.
func LastBytes(text []byte, n uint64) []byte {
	start := len(text) - int(min(n, uint64(len(text))))
	for start < len(text) && !utf8.RuneStart(text[start]) {
		start++
	}
	return text[start:]
}

// FirstBytes returns the whole characters among the first n bytes of a text.
func FirstBytes(text []byte, n uint64) []byte {
	end := int(min(n, uint64(len(text))))
	for 0 < end && end < len(text) && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end]
}
