package quickjson

import (
	"encoding/json/jsontext"
	"iter"
	"unicode/utf8"
)

// Reader reads JSON without white space. After it has given up, all methods return zero values.
type Reader struct {
	text    []byte
	at      int
	gaveUp  bool
	escaped []byte // memory for a string with escapes
}

// NewReader returns a reader of a text.
func NewReader(text []byte) Reader { return Reader{text: text} }

// GiveUp ends the reading.
func (r *Reader) GiveUp() { r.gaveUp, r.at = true, len(r.text) }

// Done reports whether the whole text was read and understood.
func (r *Reader) Done() bool { return !r.gaveUp && r.at == len(r.text) }

// Skip reads a literal text if it comes next.
func (r *Reader) Skip(literal string) bool {
	end := r.at + len(literal)
	if end > len(r.text) || string(r.text[r.at:end]) != literal {
		return false
	}
	r.at = end
	return true
}

// Expect gives up unless a literal text comes next.
func (r *Reader) Expect(literal string) {
	if !r.Skip(literal) {
		r.GiveUp()
	}
}

// Elements yields once for each element of an array or member of an object, which the caller then reads. pair is "[]" or "{}".
func (r *Reader) Elements(pair string) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		if r.Expect(pair[:1]); r.Skip(pair[1:]) {
			return
		}
		for !r.gaveUp && yield(struct{}{}) && r.Skip(",") {
		}
		r.Expect(pair[1:])
	}
}

// Name reads the name of a member. It is valid until the next string is read.
func (r *Reader) Name() []byte {
	name := r.Bytes()
	r.Expect(":")
	return name
}

// Uint reads a whole number of up to 18 digits.
func (r *Reader) Uint() (n uint64) {
	start := r.at
	for ; r.at < len(r.text) && r.text[r.at]-'0' <= 9; r.at++ {
		n = 10*n + uint64(r.text[r.at]-'0')
	}
	if digits := r.at - start; digits == 0 || digits > 18 || digits > 1 && r.text[start] == '0' {
		r.GiveUp()
		return 0
	}
	return n
}

// Bytes reads a string. The result is valid until the next one is read.
func (r *Reader) Bytes() []byte {
	r.Expect(`"`)
	start, wide, out := r.at, false, r.escaped[:0]
	for hasEscapes := false; ; hasEscapes = true {
		n, maybeWide := plain(r.text[r.at:])
		part, rest := r.text[r.at:r.at+n], r.text[r.at+n:]
		if r.at, wide = r.at+n+1, wide || maybeWide; len(rest) > 0 && rest[0] == '"' {
			if hasEscapes {
				r.escaped = append(out, part...)
				part = r.escaped
			}
			if !wide || utf8.Valid(r.text[start:r.at]) {
				return part
			}
		}
		if len(rest) < 2 || rest[0] != '\\' {
			r.GiveUp()
			return nil
		}
		if escapes[rest[1]] == 0 {
			r.at = start - 1
			return r.rareString()
		}
		out, r.at = append(append(out, part...), escapes[rest[1]]), r.at+1
	}
}

var escapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'n': '\n', 'r': '\r', 't': '\t'}

// rareString reads a string with the library.
func (r *Reader) rareString() []byte {
	start := r.at
	r.skipString()
	var err error
	if r.escaped, err = jsontext.AppendUnquote(r.escaped[:0], r.text[start:r.at]); err != nil || r.gaveUp {
		r.GiveUp()
		return nil
	}
	return r.escaped
}

// skipString goes from a quote to the end of its string.
func (r *Reader) skipString() {
	for r.at++; r.at < len(r.text); r.at += 2 {
		n, _ := plain(r.text[r.at:])
		if r.at += n; r.Skip(`"`) {
			return
		}
	}
	r.GiveUp()
}

// Text reads a string. If it equals same, that saves an allocation.
func (r *Reader) Text(same string) string {
	if b := r.Bytes(); string(b) != same {
		return string(b)
	}
	return same
}

// Mark returns the position, for Object.
func (r *Reader) Mark() int { return r.at }

// Object goes back to an object at a mark, even after giving up inside it, and skips it. It returns the text for the library, which must check it.
func (r *Reader) Object(mark int) []byte {
	r.at, r.gaveUp = mark, false
	r.Expect("{")
	for depth := 1; depth > 0; r.at++ {
		for r.at < len(r.text) && r.text[r.at] == '"' {
			r.skipString()
		}
		if r.at == len(r.text) {
			r.GiveUp()
			return nil
		}
		switch r.text[r.at] {
		case '{':
			depth++
		case '}':
			depth--
		}
	}
	return r.text[mark:r.at]
}
