package queue

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/input"
)

// tags is a JSON object of strings. They are sorted by name, so that equal settings have equal bytes.
type tags []*fsmpb.Tag

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *tags) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	*l = nil
	field := d.StackPointer()
	recordEntries := 0
	err := decode.ReadObject(d, func() error {
		name, err := d.ReadToken()
		if err != nil {
			return err
		}
		t := &fsmpb.Tag{Name: name.String()}
		if setting.IsRecordEntry(t.Name) && recordEntries < limits.MaxRecordEntries {
			recordEntries++
		} else if len(*l)-recordEntries == limits.MaxTags {
			return &decode.FieldError{Field: field, Allowed: fmt.Sprintf("have at most %d elements", limits.MaxTags)}
		}
		if d.PeekKind() != '"' {
			if err := d.SkipValue(); err != nil {
				return err
			}
			return &decode.FieldError{Field: d.StackPointer(), Allowed: "be a string"}
		}
		value, err := d.ReadToken()
		t.Value = value.String()
		*l = append(*l, t)
		return err
	})
	slices.SortFunc(*l, func(a, b *fsmpb.Tag) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return err
}

// MarshalJSONTo implements json.MarshalerTo.
func (l tags) MarshalJSONTo(e *jsontext.Encoder) error {
	if err := e.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, t := range l {
		if err := e.WriteToken(jsontext.String(t.GetName())); err != nil {
			return err
		}
		if err := e.WriteToken(jsontext.String(t.GetValue())); err != nil {
			return err
		}
	}
	return e.WriteToken(jsontext.EndObject)
}

// withValues returns the elements that have a value.
func (l tags) withValues() tags {
	return slices.DeleteFunc(slices.Clone(l), func(t *fsmpb.Tag) bool { return t.GetValue() == "" })
}

// isTagName reports whether a tag can have this name. The first = in a filter ends the name.
func isTagName(s string) bool {
	return input.IsLabel(s, limits.MaxTagNameBytes) && !strings.Contains(s, "=")
}

func isTagValue(s string) bool {
	return s == "" || input.IsLabel(s, limits.MaxTagValueBytes)
}

func checkTags(all tags) error {
	for _, t := range all {
		if !isTagName(t.GetName()) {
			return apierror.Invalid("tags", "have names of 1 to %d bytes without = and control characters", limits.MaxTagNameBytes)
		}
		if !isTagValue(t.GetValue()) {
			return apierror.Invalid("tags."+decode.Clip(t.GetName()), "be at most %d bytes without control characters", limits.MaxTagValueBytes)
		}
	}
	return nil
}
