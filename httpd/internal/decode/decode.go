package decode

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/internal/input"
)

// Strictly rejects unknown fields. Another letter case or separator means the same field.
var Strictly = json.JoinOptions(json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true))

// Strict parses a request that is newer than the original API. It rejects unknown fields,
// invalid UTF-8 and duplicate names.
func Strict(body []byte, into any) error {
	return Error(json.Unmarshal(body, into, Strictly), body, into)
}

// Optional is Strict for requests whose body can be empty.
func Optional(body []byte, into any) error {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	return Strict(body, into)
}

// FieldError is the error of UnmarshalJSONFrom methods. It completes the sentence "<field> must
// ...".
type FieldError struct {
	Field   jsontext.Pointer
	Allowed string
}

func (e *FieldError) Error() string { return "must " + e.Allowed }

// Error translates an error of the JSON decoder for clients.
func Error(err error, body []byte, into any) error {
	if err == nil {
		return nil
	}
	var syntactic *jsontext.SyntacticError
	var semantic *json.SemanticError
	var field *FieldError
	switch {
	case len(body) >= 4 && bytes.IndexByte(body[:4], 0) >= 0: // JSON begins with ASCII, which has a NUL byte in UTF-16
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "The body is " + input.ErrNotUTF8.Error() + "."}
	case errors.As(err, &syntactic) && syntactic.ByteOffset == 0 && errors.Is(err, io.ErrUnexpectedEOF):
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "The body must be a JSON object; it is empty."}
	case errors.As(err, &syntactic):
		return syntaxError(syntactic)
	case !errors.As(err, &semantic):
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "The body must be one JSON object: " + err.Error() + "."}
	case errors.Is(err, json.ErrUnknownName):
		return unknownField(semantic.JSONPointer, into)
	case errors.As(err, &field):
		return apierror.Invalid(fieldName(field.Field), "%s", field.Allowed)
	}
	wanted := expected(semantic.GoType)
	if semantic.JSONKind == '"' && semantic.GoType == reflect.TypeFor[bool]() {
		wanted += ", not a string"
	}
	e := apierror.Invalid(fieldName(semantic.JSONPointer), "be %s", wanted)
	if semantic.JSONPointer == "" { // the body is not an object
		e.Code = apierror.CodeInvalidJSON
	}
	return e
}

func syntaxError(err *jsontext.SyntacticError) error {
	if errors.Is(err, jsontext.ErrDuplicateName) {
		e := apierror.Invalid(fieldName(err.JSONPointer), "be given only once")
		e.Code = apierror.CodeInvalidJSON
		return e
	}
	reason := "it is not complete"
	if err.Err != nil {
		reason = strings.TrimPrefix(err.Err.Error(), "jsontext: ")
	}
	if strings.HasPrefix(reason, "invalid UTF-8") {
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: fmt.Sprintf(
			"The body must be text in UTF-8, but byte %d is not. Save text as UTF-8, and send binary data in base64.", err.ByteOffset)}
	}
	return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: fmt.Sprintf("The body is not valid JSON: %s at byte %d.", reason, err.ByteOffset)}
}

// unknownField rejects a field and lists the known ones.
func unknownField(at jsontext.Pointer, into any) error {
	known := FieldNames(StructAt(reflect.TypeOf(into), at.Parent()))
	if len(known) == 0 {
		return &errcode.Error{Code: errcode.Invalid, Detail: fieldName(at) + " is not a field of this request, which has none."}
	}
	return &errcode.Error{Code: errcode.Invalid, Detail: fmt.Sprintf("%s is not a field of this request. Allowed fields: %s.",
		fieldName(at), strings.Join(known, ", "))}
}

// fieldName formats a JSON pointer like Entries[0].MessageBody.
func fieldName(p jsontext.Pointer) string {
	var b strings.Builder
	for token := range p.Tokens() {
		if _, err := strconv.ParseUint(token, 10, 32); err == nil {
			b.WriteString("[" + token + "]")
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.WriteString(token)
	}
	if b.Len() == 0 {
		return "The body"
	}
	return Clip(b.String())
}

// expected returns the JSON type for a Go type.
func expected(t reflect.Type) string {
	if t == nil {
		return "of another type"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return expected(t.Elem())
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "an array"
	}
	return "a JSON object"
}

// StructAt returns the struct type that a JSON pointer refers to.
func StructAt(t reflect.Type, p jsontext.Pointer) reflect.Type {
	for token := range p.Tokens() {
		switch t = PointedAt(t); t.Kind() {
		case reflect.Slice:
			t = t.Elem()
		case reflect.Struct:
			for _, f := range reflect.VisibleFields(t) { // also those of embedded structs
				if IsSpellingOf(token, f) {
					t = f.Type
					break
				}
			}
		}
	}
	return PointedAt(t)
}

func PointedAt(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// FieldNames returns the JSON names of the fields of a struct.
func FieldNames(t reflect.Type) []string {
	if t.Kind() != reflect.Struct {
		return nil
	}
	var names []string
	for _, f := range reflect.VisibleFields(t) {
		if name := JSONName(f); name != "" { // skips embedded structs
			names = append(names, name)
		}
	}
	return names
}

func JSONName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// BoundedList is a JSON array of at most limits.MaxBatchEntries elements.
type BoundedList[T any] []T

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *BoundedList[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return ReadList(d, (*[]T)(l), limits.MaxBatchEntries)
}

// ReadList decodes an array. It stops at the first element too many, because an element can take 50
// times as much memory as it has bytes in the body.
func ReadList[T any](d *jsontext.Decoder, l *[]T, most int) error {
	*l = nil
	if d.PeekKind() != '[' {
		return json.UnmarshalDecode(d, l)
	}
	field := d.StackPointer()
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		if len(*l) == most {
			return &FieldError{field, fmt.Sprintf("be an array of at most %d elements", most)}
		}
		var element T
		if err := json.UnmarshalDecode(d, &element); err != nil {
			return err
		}
		*l = append(*l, element)
	}
	_, err := d.ReadToken()
	return err
}

// ReadObject decodes a JSON object. member reads a name and its value. null is an empty object.
func ReadObject(d *jsontext.Decoder, member func() error) error {
	switch d.PeekKind() {
	case 'n':
		return d.SkipValue()
	case '{':
	default:
		if err := d.SkipValue(); err != nil {
			return err
		}
		return &FieldError{d.StackPointer(), "be a JSON object"}
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != '}' {
		if err := member(); err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return err
}
