package api

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// These limit the header Ignored-Fields, because proxies reject long ones.
const (
	maxIgnoredFields = 10
	maxIgnoredBytes  = 1000
)

// Decode parses the body of a request of the original API. Another letter case or separator means
// the same field. Unknown fields have no effect, and the response names them.
func (r *Request) Decode(into any) error {
	err := json.Unmarshal(r.Body, into, json.RejectUnknownMembers(true))
	if !errors.Is(err, json.ErrUnknownName) {
		return decode.Error(err, r.Body, into)
	}
	t := decode.StructAt(reflect.TypeOf(into), "")
	names := namesIn(r.Body, t)
	if unknown := names.unknown(); len(unknown) > 0 {
		r.Ignored, r.Warning = asciiList(unknown), names.warning(decode.FieldNames(t))
	}
	return decode.Error(json.Unmarshal(r.Body, into, json.MatchCaseInsensitiveNames(!names.twice)), r.Body, into)
}

// bodyNames are the names in a JSON object, compared with the fields of a struct.
type bodyNames struct {
	given     []string // fields, in any spelling
	respelled []string // other spellings of fields
	foreign   []string // the first names of no field
	twice     bool     // a field has two spellings, so only exact ones count
}

func namesIn(body []byte, t reflect.Type) (n bodyNames) {
	fields := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(t) {
		fields[decode.Folded(decode.JSONName(f))] = f
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(body), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, err := d.ReadToken() // the opening brace
	for ; err == nil && d.PeekKind() == '"'; err = d.SkipValue() {
		token, err := d.ReadToken()
		if err != nil {
			break // decode reports invalid JSON
		}
		name := decode.Clip(token.String())
		f := fields[decode.Folded(name)]
		if !decode.IsSpellingOf(name, f) {
			n.foreign = appendName(n.foreign, name)
			continue
		}
		if name != decode.JSONName(f) {
			n.respelled = appendName(n.respelled, name)
		}
		if slices.Contains(n.given, decode.JSONName(f)) {
			n.twice = true
		} else {
			n.given = append(n.given, decode.JSONName(f))
		}
	}
	return n
}

func appendName(names []string, name string) []string {
	if len(names) == maxIgnoredFields {
		return names
	}
	return append(names, name)
}

// unknown returns the first names that have no effect.
func (n *bodyNames) unknown() []string {
	if !n.twice {
		return n.foreign
	}
	all := slices.Concat(n.foreign, n.respelled)
	return all[:min(len(all), maxIgnoredFields)]
}

// warning suggests fields for the names without an effect. A name that only resembles a field of
// the request is no mistake for it.
func (n *bodyNames) warning(fields []string) string {
	var sentences []string
	for i, name := range n.unknown() {
		if field := decode.Nearest(name, fields); field != "" && (i >= len(n.foreign) || !slices.Contains(n.given, field)) {
			sentences = append(sentences, fmt.Sprintf("%q was ignored. Did you mean %s?", name, field))
		}
	}
	return strings.Join(sentences, " ")
}

// asciiList returns names as a JSON array that is safe in a header. It omits names that are too
// long.
func asciiList(names []string) string {
	var list strings.Builder
	for _, name := range names {
		var b strings.Builder
		for _, unit := range utf16.Encode([]rune(name)) {
			if unit < ' ' || unit > '~' || unit == '"' || unit == '\\' {
				fmt.Fprintf(&b, `\u%04x`, unit)
				continue
			}
			b.WriteByte(byte(unit))
		}
		if list.Len()+b.Len() > maxIgnoredBytes {
			break
		}
		if list.Len() > 0 {
			list.WriteByte(',')
		}
		list.WriteString(`"` + b.String() + `"`)
	}
	return "[" + list.String() + "]"
}
