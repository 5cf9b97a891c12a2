package query

import (
	"encoding/json/jsontext"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// These bytes stand for a quote inside a string, and inside a string of JSON that a string holds.
// No UTF-8 text contains them.
const innerQuote, deepQuote = "\xff", "\xfe"

// hasText reports whether a body contains a text, as it is stored or with the escapes of JSON
// decoded. It decodes twice, because a string can hold JSON itself, as the body of a Celery task does.
// All quotes of the text must have the same depth in the body, so "size":"24" does not
// find {"size":"24\" monitor"}.
func hasText(body, text string) bool {
	if strings.Contains(body, text) {
		return true
	}
	decoded := body
	for range 2 {
		if !strings.Contains(decoded, `\`) {
			break
		}
		decoded = unescape(decoded)
		hasTextWith := func(quote string) bool { return strings.Contains(decoded, strings.ReplaceAll(text, `"`, quote)) }
		if strings.Contains(decoded, text) || strings.Contains(text, `"`) && (hasTextWith(innerQuote) || hasTextWith(deepQuote)) {
			return jsontext.Value(body).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		}
	}
	return false
}

// unescape decodes the escapes of JSON in a text, and leaves everything else as it is. So a search
// can span several strings, as "name":"Müller" does.
func unescape(text string) string {
	const letters, meanings = innerQuote + `"\/bfnrt`, deepQuote + innerQuote + "\\/\b\f\n\r\t"
	var out strings.Builder
	out.Grow(len(text))
	for {
		at := strings.IndexByte(text, '\\')
		if at < 0 || at == len(text)-1 {
			out.WriteString(text)
			return out.String()
		}
		out.WriteString(text[:at])
		text = text[at:]
		size := 1
		if i := strings.IndexByte(letters, text[1]); i >= 0 {
			out.WriteByte(meanings[i])
			size = 2
		} else if r, ok := codeUnit(text); r == '"' {
			out.WriteString(innerQuote)
			size = unitBytes
		} else if ok {
			size = unitBytes
			low, _ := codeUnit(text[size:])
			if pair := utf16.DecodeRune(r, low); pair != unicode.ReplacementChar {
				r, size = pair, 2*unitBytes
			}
			out.WriteRune(r)
		} else {
			out.WriteByte('\\')
		}
		text = text[size:]
	}
}

const unitBytes = len(`\u00fc`)

// codeUnit reads an escape such as \u00fc at the start of a text.
func codeUnit(text string) (r rune, ok bool) {
	if len(text) < unitBytes || !strings.HasPrefix(text, `\u`) {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:unitBytes], 16, 16)
	return rune(n), err == nil
}
