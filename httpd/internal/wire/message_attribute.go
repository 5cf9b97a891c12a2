package wire

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// maxAttributeNameBytes limits the name and the DataType of an attribute.
const maxAttributeNameBytes = 256

// Attributes is a JSON object of message attributes. Each value is a string or an object with a
// DataType, and consumers get it in the same format. They are sorted by name, so that equal
// messages have equal bytes.
type Attributes []*fsmpb.Attribute

// TypedAttribute is the JSON of an attribute with a DataType.
type TypedAttribute struct {
	DataType    string  `json:"DataType"`
	StringValue *string `json:"StringValue,omitzero"`
	BinaryValue []byte  `json:"BinaryValue,omitzero"` // base64
}

// size returns how many bytes count towards the size of the message.
func (a Attributes) size() int {
	n := 0
	for _, at := range a {
		n += len(at.GetName()) + len(at.GetDataType()) + len(at.GetStringValue()) + len(at.GetBinaryValue())
	}
	return n
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (a *Attributes) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	*a = nil
	err := decode.ReadObject(d, func() error {
		at, err := readAttribute(d)
		if err != nil {
			return err
		}
		if *a = append(*a, at); len(*a) > limits.MaxAttributes {
			return &decode.FieldError{Field: d.StackPointer().Parent(), Allowed: fmt.Sprintf("have at most %d attributes", limits.MaxAttributes)}
		}
		return nil
	})
	slices.SortFunc(*a, func(x, y *fsmpb.Attribute) int { return cmp.Compare(x.GetName(), y.GetName()) })
	return err
}

// readAttribute parses one name and its value.
func readAttribute(d *jsontext.Decoder) (*fsmpb.Attribute, error) {
	name, err := d.ReadToken()
	if err != nil {
		return nil, err
	}
	at := &fsmpb.Attribute{Name: name.String()}
	if at.Name == "" || len(at.Name) > maxAttributeNameBytes {
		return nil, &decode.FieldError{Field: d.StackPointer().Parent(), Allowed: fmt.Sprintf("name each attribute in 1 to %d bytes", maxAttributeNameBytes)}
	}
	switch d.PeekKind() {
	case '"':
		value, err := d.ReadToken()
		if err != nil {
			return nil, err
		}
		at.Value = &fsmpb.Attribute_StringValue{StringValue: value.String()}
		return at, nil
	case '{':
		return at, readTyped(d, at)
	}
	if err := d.SkipValue(); err != nil {
		return nil, err
	}
	return nil, attributeShape(d.StackPointer())
}

// readTyped parses the value of an attribute with a DataType.
func readTyped(d *jsontext.Decoder, at *fsmpb.Attribute) error {
	var t TypedAttribute
	place := d.StackPointer()
	if err := json.UnmarshalDecode(d, &t, decode.Strictly); err != nil {
		var syntactic *jsontext.SyntacticError
		var semantic *json.SemanticError
		switch {
		case errors.As(err, &syntactic):
			return err
		case errors.As(err, &semantic) && semantic.GoType == reflect.TypeFor[[]byte]() && semantic.JSONKind == '"':
			return &decode.FieldError{Field: semantic.JSONPointer, Allowed: "be base64 with its padding, in the alphabet with + and / (RFC 4648, section 4)"}
		}
		return attributeShape(place)
	}
	kind, _, _ := strings.Cut(t.DataType, ".")
	switch {
	case len(t.DataType) > maxAttributeNameBytes:
		return &decode.FieldError{Field: place, Allowed: fmt.Sprintf("have a DataType of at most %d bytes", maxAttributeNameBytes)}
	case (kind == "String" || kind == "Number") && t.StringValue != nil && t.BinaryValue == nil:
		at.Value = &fsmpb.Attribute_StringValue{StringValue: *t.StringValue}
	case kind == "Binary" && t.BinaryValue != nil && t.StringValue == nil:
		at.Value = &fsmpb.Attribute_BinaryValue{BinaryValue: t.BinaryValue}
	default:
		return attributeShape(place)
	}
	at.DataType = t.DataType
	return nil
}

// attributeShape rejects an attribute with an invalid value.
func attributeShape(at jsontext.Pointer) error {
	return &decode.FieldError{Field: at, Allowed: `be a string, or an object with a DataType of String or Number and a StringValue, ` +
		`or with a DataType of Binary and a BinaryValue in base64; a DataType may go on with a dot and a label`}
}

// MarshalJSONTo implements json.MarshalerTo.
func (a Attributes) MarshalJSONTo(e *jsontext.Encoder) error {
	if err := e.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, at := range a {
		if err := e.WriteToken(jsontext.String(at.GetName())); err != nil {
			return err
		}
		if err := writeAttribute(e, at); err != nil {
			return err
		}
	}
	return e.WriteToken(jsontext.EndObject)
}

func writeAttribute(e *jsontext.Encoder, at *fsmpb.Attribute) error {
	if at.GetDataType() == "" {
		return e.WriteToken(jsontext.String(at.GetStringValue()))
	}
	t := TypedAttribute{DataType: at.GetDataType()}
	if b, ok := at.GetValue().(*fsmpb.Attribute_BinaryValue); ok {
		t.BinaryValue = append([]byte{}, b.BinaryValue...)
	} else {
		t.StringValue = new(at.GetStringValue())
	}
	return json.MarshalEncode(e, t)
}

// System attributes of a received message. The names are those of Amazon SQS.
const (
	attributeReceiveCount = "ApproximateReceiveCount"
	attributeFirstReceive = "ApproximateFirstReceiveTimestamp" // milliseconds since 1970
	attributeSent         = "SentTimestamp"                    // milliseconds since 1970
	attributeSource       = "DeadLetterQueueSource"            // only in messages that died in another queue
	attributeGroup        = "MessageGroupId"                   // only in messages that have one
	attributeKey          = "MessageDeduplicationId"           // only in messages that have one
	attributePriority     = "Priority"
	attributeSender       = "SenderId"       // ID of a user or an API key. Not in messages of schedules
	attributeSequence     = "SequenceNumber" // of the message. Later messages have higher numbers
	attributeKeep         = "KeepSeconds"    // only in jobs that are kept
	attributeSet          = "Set"            // only in members of a set
	attributeClaimed      = "Claimed"        // only in jobs that need no claim, although they have no key
	attributeAll          = "All"
)

// maxSystemAttributes limits the names in a request.
const maxSystemAttributes = 13

// systemAttributeNames selects the system attributes of received messages.
type systemAttributeNames []string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (n *systemAttributeNames) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return decode.ReadList(d, (*[]string)(n), maxSystemAttributes)
}

// checkSystemAttributes rejects unknown names.
func checkSystemAttributes(names []string) error {
	known := []string{
		attributeAll, attributeFirstReceive, attributeReceiveCount, attributeSource, attributeKey, attributeGroup, attributePriority,
		attributeSender, attributeSent, attributeSequence, attributeKeep, attributeSet, attributeClaimed,
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return apierror.Invalid("SystemAttributeNames", "be an array of %s", strings.Join(known, ", "))
		}
	}
	return nil
}

// systemAttributes returns the requested attributes, or nil if there are none.
func systemAttributes(names []string, d *fsmpb.Delivery) map[string]string {
	if len(names) == 0 {
		return nil
	}
	asked, all := make(map[string]string, len(names)), slices.Contains(names, attributeAll)
	EachSystemAttribute(d, func(name, value string) {
		if all || slices.Contains(names, name) {
			asked[name] = value
		}
	})
	return asked
}

// EachSystemAttribute calls f for the attributes that a message has.
func EachSystemAttribute(d *fsmpb.Delivery, f func(name, value string)) {
	m := d.GetMessage()
	add := func(name, value string) {
		if value != "" {
			f(name, value)
		}
	}
	add(attributeReceiveCount, strconv.FormatUint(uint64(d.GetCount()), 10))
	add(attributeFirstReceive, strconv.FormatInt(d.GetFirstReceiveMs(), 10))
	add(attributeSent, strconv.FormatInt(m.GetSentMs(), 10))
	add(attributePriority, strconv.FormatInt(int64(m.GetPriority()), 10))
	add(attributeSequence, strconv.FormatUint(d.GetNumber(), 10))
	if m.GetSender() != 0 {
		add(attributeSender, strconv.FormatUint(m.GetSender(), 10))
	}
	add(attributeGroup, m.GetGroup())
	add(attributeKey, m.GetKey())
	add(attributeSource, d.GetSource())
	if d.GetKeepS() > 0 {
		add(attributeKeep, strconv.FormatUint(uint64(d.GetKeepS()), 10))
	}
	if m.GetClaimed() {
		add(attributeClaimed, "true")
	}
	if d.GetMember() {
		add(attributeSet, m.GetSet())
	}
}
