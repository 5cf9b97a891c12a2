package httpd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/since"
)

const (
	// ignoredHeader names the fields of a request that had no effect, as a JSON array in ASCII.
	ignoredHeader = "Ignored-Fields"
	// maxIgnoredFields and maxIgnoredBytes limit that header, because proxies reject long ones.
	maxIgnoredFields = 10
	maxIgnoredBytes  = 1000
)

// decode parses the body of a request of the original API. Another letter case or separator means
// the same field. Unknown fields have no effect, and the response names them.
func (r *request) decode(into any) error {
	err := json.Unmarshal(r.body, into, json.RejectUnknownMembers(true))
	if !errors.Is(err, json.ErrUnknownName) {
		return decode.Error(err, r.body, into)
	}
	t := decode.StructAt(reflect.TypeOf(into), "")
	names := namesIn(r.body, t)
	if unknown := names.unknown(); len(unknown) > 0 {
		all := slices.Concat(r.tooNew, unknown)
		r.ignored, r.warning = asciiList(all[:min(len(all), maxIgnoredFields)]), names.warning(decode.FieldNames(t))
	}
	return decode.Error(json.Unmarshal(r.body, into, json.MatchCaseInsensitiveNames(!names.twice)), r.body, into)
}

// codeValueTooNew rejects a new value of an older field, which ignoring must not remove.
const codeValueTooNew = fsm.CodeUpgradeUnfinished + ".value"

// ignoring returns a handler for a request of the original API that has got new fields. Until the cluster has their level, they have
// no effect, as on the older nodes. It removes the newest ones first, because only the leader is sure of the level.
func ignoring(h handler, fields since.Fields) handler {
	return func(s *Server, ctx context.Context, r *request) (any, error) {
		value, err := h(s, ctx, r)
		for level := uint32(fsm.MaxLevel); s.mayBeTooNew(err, level) && level > fsm.MinLevel; level-- {
			if r.removeFields(fields, level) {
				value, err = h(s, ctx, r)
			}
		}
		return value, err
	}
}

// removeFields removes the fields of one level from the body, and reports whether it had any.
func (r *request) removeFields(fields since.Fields, level uint32) (removed bool) {
	var members map[string]jsontext.Value
	if json.Unmarshal(r.body, &members) != nil {
		return false
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		for field, from := range fields {
			if from == level && decode.Folded(field) == decode.Folded(name) {
				r.tooNew, removed = appendName(r.tooNew, decode.Clip(name)), true
				delete(members, name)
			}
		}
	}
	if removed {
		r.body, r.ignored, r.warning = wire.Encoded(members), asciiList(r.tooNew), ""
	}
	return removed
}

// mayBeTooNew reports whether a request had no effect, and nodes below a level might have accepted it. They also ignore a new field with
// an invalid value.
func (s *Server) mayBeTooNew(err error, level uint32) bool {
	e, ok := errors.AsType[*fsm.Error](err)
	if !ok || e.Unknown {
		return false
	}
	return e.Code == fsm.CodeUpgradeUnfinished || e.Code == fsm.CodeInvalid && s.isBelow(level)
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

// addWarning adds the field warning to the JSON object in b, which is not empty.
func addWarning(b *bytes.Buffer, warning string) error {
	b.Truncate(b.Len() - len("}"))
	b.WriteString(`,"warning":`)
	err := json.MarshalWrite(b, warning)
	b.WriteByte('}')
	return err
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
