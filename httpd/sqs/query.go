package sqs

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// queryProtocol has requests as forms and responses as XML, or as JSON for clients that ask for it.
type queryProtocol struct {
	form   *form
	err    error // of the form
	asJSON bool
}

const namespace = "http://queue.amazonaws.com/doc/2012-11-05/"

func newQueryProtocol(r *Request) protocol {
	values := r.HTTP.URL.Query()
	p := &queryProtocol{asJSON: acceptsOnlyJSON(r.HTTP)}
	if r.HTTP.Method == http.MethodPost {
		body, err := url.ParseQuery(string(r.Body))
		if err != nil {
			p.err = &Error{Type: "MalformedQueryString", Message: "The body is not a valid form: " + err.Error(), Status: http.StatusNotFound}
		}
		maps.Copy(values, body)
	}
	for name, v := range values {
		if !utf8.ValidString(name) || !utf8.ValidString(v[0]) {
			p.err = invalidContents()
		}
	}
	p.form = newForm(values)
	return p
}

func (p *queryProtocol) action() string { return p.form.text("Action") }

func (p *queryProtocol) decode(into any) error {
	if p.err != nil {
		return p.err
	}
	return p.form.decode(reflect.ValueOf(into).Elem())
}

// form is a tree of parameters. The name A.1.B leads to the part A, its part 1 and then B.
type form struct {
	value string
	parts map[string]*form
}

// maxNameParts limits the memory for one parameter. The longest name of the API has six parts.
const maxNameParts = 7

func newForm(values url.Values) *form {
	root := &form{}
	for name, v := range values {
		at := root
		for _, part := range strings.SplitN(name, ".", maxNameParts) {
			if at.parts == nil {
				at.parts = map[string]*form{}
			}
			if at.parts[part] == nil {
				at.parts[part] = &form{}
			}
			at = at.parts[part]
		}
		at.value = v[0]
	}
	return root
}

func (f *form) text(name string) string {
	if part := f.parts[name]; part != nil {
		return part.value
	}
	return ""
}

// items returns the items of a list or a map in their order. Clients name it after its items (Tag.1.Key) or after the field
// (Tags.1.Key), and some give a single item no number (Tag.Key).
func (f *form) items(field reflect.StructField) (items []*form) {
	item, _, _ := flat(field)
	name := jsonName(field)
	for _, name := range slices.Compact([]string{item, name, strings.ToUpper(name[:1]) + name[1:]}) {
		list := f.parts[name]
		if list == nil {
			continue
		}
		list = cmp.Or(list.parts["member"], list.parts["entry"], list) // as in the query protocol of other services
		var numbers []string
		for text := range list.parts {
			if text != "" && strings.Trim(text, "0123456789") == "" {
				numbers = append(numbers, text)
			}
		}
		if list.value != "" || len(numbers) < len(list.parts) { // an empty list is a name without a value
			items = append(items, list)
		}
		slices.SortFunc(numbers, compareNumbers)
		for _, number := range numbers {
			items = append(items, list.parts[number])
		}
	}
	return items
}

// compareNumbers orders decimal numbers of any length. They may have leading zeros.
func compareNumbers(a, b string) int {
	x, y := strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y), cmp.Compare(a, b))
}

// flat returns the names in the tag of a list: that of each item and, for maps, those of the key and the value.
func flat(field reflect.StructField) (item, key, value string) {
	names := append(strings.Split(field.Tag.Get("flat"), ","), "", "")
	return names[0], names[1], names[2]
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

// decode fills a struct. Its fields are texts, numbers, lists and maps.
func (f *form) decode(into reflect.Value) error {
	for i := range into.NumField() {
		field, v := into.Type().Field(i), into.Field(i)
		if field.Anonymous {
			if err := f.decode(v); err != nil {
				return err
			}
			continue
		}
		item, key, value := flat(field)
		switch {
		case item == "":
			if part := f.parts[jsonName(field)]; part != nil {
				if err := part.decodeValue(v); err != nil {
					return err
				}
			}
		case key == "":
			for _, part := range f.items(field) {
				element := reflect.New(v.Type().Elem()).Elem()
				if err := part.decodeValue(element); err != nil {
					return err
				}
				v.Set(reflect.Append(v, element))
			}
		default:
			for _, part := range f.items(field) {
				element := reflect.New(v.Type().Elem()).Elem()
				if inner := part.parts[value]; inner != nil {
					if err := inner.decodeValue(element); err != nil {
						return err
					}
				}
				if v.IsNil() {
					v.Set(reflect.MakeMap(v.Type()))
				}
				v.SetMapIndex(reflect.ValueOf(part.text(key)), element)
			}
		}
	}
	return nil
}

func (f *form) decodeValue(into reflect.Value) error {
	if n, ok := into.Addr().Interface().(*integer); ok {
		n.setText(f.value)
		return nil
	}
	switch into.Kind() {
	case reflect.String:
		into.SetString(f.value)
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		return f.decodeValue(into.Elem())
	case reflect.Struct:
		return f.decode(into)
	case reflect.Slice: // of bytes
		b, err := base64.StdEncoding.DecodeString(f.value)
		if err != nil {
			return invalidParameter("A BinaryValue must be base64.")
		}
		into.SetBytes(b)
	default:
		return fmt.Errorf("the query protocol cannot decode %s", into.Type())
	}
	return nil
}

// readable replaces the characters that XML does not have. Only clients of the v1 API can send them.
func (p *queryProtocol) readable(text string) string {
	if p.asJSON {
		return text
	}
	return strings.Map(func(r rune) rune {
		if !isValidCharacter(r) {
			return utf8.RuneError
		}
		return r
	}, text)
}

func (p *queryProtocol) respond(c *call, output any) Response {
	if p.asJSON {
		return resultAsJSON(c, output)
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, `<?xml version="1.0"?><%sResponse xmlns="%s">`, c.Action, namespace)
	if output != nil {
		fmt.Fprintf(&b, "<%sResult>", c.Action)
		empty := b.Len()
		if writeFields(&b, reflect.Indirect(reflect.ValueOf(output))); b.Len() == empty {
			b.Truncate(empty - len(">"))
			b.WriteString("/>")
		} else {
			fmt.Fprintf(&b, "</%sResult>", c.Action)
		}
	}
	b.WriteString("<ResponseMetadata>")
	writeElement(&b, "RequestId", reflect.ValueOf(c.ID))
	fmt.Fprintf(&b, "</ResponseMetadata></%sResponse>", c.Action)
	return Response{Status: http.StatusOK, Header: xmlHeader(c), Body: b.Bytes()}
}

func (p *queryProtocol) fail(c *call, e *Error) Response {
	message := e.Message
	if e.Type == "QueueDoesNotExist" {
		message = "The specified queue does not exist for this wsdl version."
	}
	if p.asJSON {
		return errorAsJSON(c, e, message)
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, `<?xml version="1.0"?><ErrorResponse xmlns="%s"><Error>`, namespace)
	writeElement(&b, "Type", reflect.ValueOf(e.fault()))
	writeElement(&b, "Code", reflect.ValueOf(e.code()))
	writeElement(&b, "Message", reflect.ValueOf(message))
	b.WriteString("<Detail/></Error>")
	writeElement(&b, "RequestId", reflect.ValueOf(c.ID))
	b.WriteString("</ErrorResponse>")
	return Response{Status: e.status(), Header: xmlHeader(c), Body: b.Bytes(), Err: errors.Join(e)}
}

func xmlHeader(c *call) map[string]string {
	return map[string]string{"X-Amzn-Requestid": c.ID, "Content-Type": "text/xml"}
}

// writeFields writes the fields of a struct as elements. Lists and maps have no element around their items.
func writeFields(b *bytes.Buffer, from reflect.Value) {
	for i := range from.NumField() {
		field, v := from.Type().Field(i), from.Field(i)
		item, key, value := flat(field)
		switch {
		case field.Anonymous:
			writeFields(b, v)
		case v.IsZero() && strings.Contains(field.Tag.Get("json"), ",omit"):
		case item == "":
			writeElement(b, jsonName(field), v)
		case key == "":
			for n := range v.Len() {
				writeElement(b, item, v.Index(n))
			}
		default:
			for _, k := range sortedKeys(v) {
				b.WriteString("<" + item + ">")
				writeElement(b, key, k)
				writeElement(b, value, v.MapIndex(k))
				b.WriteString("</" + item + ">")
			}
		}
	}
}

func sortedKeys(m reflect.Value) []reflect.Value {
	keys := m.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	return keys
}

func writeElement(b *bytes.Buffer, name string, v reflect.Value) {
	b.WriteString("<" + name + ">")
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		writeFields(b, v)
	case reflect.Slice: // of bytes
		b.WriteString(base64.StdEncoding.EncodeToString(v.Bytes()))
	default:
		_ = xml.EscapeText(b, fmt.Append(nil, v.Interface())) // a buffer has no errors
	}
	b.WriteString("</" + name + ">")
}
