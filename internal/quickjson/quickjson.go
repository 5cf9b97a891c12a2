// Package quickjson reads and writes the most frequent JSON of the stream several times as fast as a general library. It looks at eight bytes of a
// string at a time, and uses no reflection.
//
// It reports no errors. A Reader only tells that it has met something unusual or invalid, and its caller then starts again with the
// library. So the library alone decides what is valid, and explains what is not.
package quickjson

import (
	"encoding/json/jsontext"
	"math/bits"
	"unicode/utf8"
)

// plain returns the number of bytes before the first quote, backslash or control character, and whether some of them may not be ASCII.
func plain[T string | []byte](s T) (n int, maybeWide bool) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	var all uint64
	for ; n+8 <= len(s); n += 8 {
		b := s[n : n+8]
		w := uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 | uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
		all |= w
		// A subtraction sets the high bit of an ASCII byte that was too small. The lowest such bit is exact.
		if special := ((w - ' '*ones) | ((w ^ '"'*ones) - ones) | ((w ^ '\\'*ones) - ones)) &^ w & highs; special != 0 {
			return n + bits.TrailingZeros64(special)/8, all&highs != 0
		}
	}
	for ; n < len(s) && s[n] >= ' ' && s[n] != '"' && s[n] != '\\'; n++ {
		all |= uint64(s[n])
	}
	return n, all&highs != 0
}

// AppendQuote is jsontext.AppendQuote.
func AppendQuote[T string | []byte](b []byte, text T) ([]byte, error) {
	start, wide := len(b), false
	b = append(b, '"')
	for rest := text; ; {
		n, maybeWide := plain(rest)
		b, rest, wide = append(b, rest[:n]...), rest[n:], wide || maybeWide
		switch {
		case len(rest) == 0 && (!wide || isUTF8(text)):
			return append(b, '"'), nil
		case len(rest) > 0 && rest[0] >= ' ':
			b, rest = append(b, '\\', rest[0]), rest[1:]
		case len(rest) > 0 && rest[0] == '\n':
			b, rest = append(b, `\n`...), rest[1:]
		default:
			return jsontext.AppendQuote(b[:start], text)
		}
	}
}

func isUTF8[T string | []byte](text T) bool {
	if b, ok := any(text).([]byte); ok {
		return utf8.Valid(b)
	}
	return utf8.ValidString(string(text))
}

// Escaped returns the length of a text in a JSON string, without the quotes.
func Escaped[T string | []byte](text T) int {
	const stretch = 256 // bytes that it reads one by one after an escape, because more are likely
	size := len(text)
	for len(text) > 0 {
		n, _ := plain(text)
		end := min(n+stretch, len(text))
		for i := n; i < end; i++ {
			switch c := text[i]; {
			case c >= ' ' && c != '"' && c != '\\':
			case c == '"', c == '\\', c == '\n', c == '\t', c == '\r', c == '\b', c == '\f':
				size++ // \n
			default:
				size += 5 // \u0001
			}
		}
		text = text[end:]
	}
	return size
}
