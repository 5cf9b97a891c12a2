package input

import (
	"unicode"
	"unicode/utf8"
)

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
