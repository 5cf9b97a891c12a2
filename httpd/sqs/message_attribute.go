package sqs

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// attribute is the value of a message attribute.
type attribute struct {
	DataType    string  `json:"DataType"`
	StringValue *string `json:"StringValue,omitzero"`
	BinaryValue []byte  `json:"BinaryValue,omitzero"`
}

const (
	// traceHeader is the only system attribute that producers can send. Messages store it in Content.trace_header. If it is
	// too long for that, it is an attribute whose name producers cannot use.
	traceHeader    = "AWSTraceHeader"
	traceAttribute = "AWS.TraceHeader"

	maxNameCharacters = 256
	maxTypeBytes      = 256
)

var (
	attributeName = regexp.MustCompile(`^[\pL\pM\p{Nd}_-]+(\.[\pL\pM\p{Nd}_-]+)*$`) // SQS documents only ASCII, but accepts more
	numberValue   = regexp.MustCompile(`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$`)
)

// attributesOf validates the attributes of a message and sorts them by name.
func attributesOf(given, system map[string]attribute) ([]*fsmpb.Attribute, error) {
	if len(given) > limits.MaxAttributes {
		return nil, invalidParameter("Number of message attributes [%d] exceeds the allowed maximum [%d].", len(given), limits.MaxAttributes)
	}
	all := make([]*fsmpb.Attribute, 0, len(given)+len(system))
	for name, v := range given {
		lower := strings.ToLower(name)
		if utf8.RuneCountInString(name) > maxNameCharacters || !attributeName.MatchString(name) || strings.HasPrefix(lower, "aws.") || strings.HasPrefix(lower, "amazon.") {
			return nil, invalidParameter("The message attribute name '%s' is invalid. Attribute name can contain letters, digits, underscore (_), "+
				"hyphen (-), and period (.) characters, and must not start with AWS. or Amazon.", name)
		}
		a, err := v.encode("message (user) attribute", name)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	for name, v := range system {
		if name != traceHeader || v.DataType != "String" {
			return nil, invalidParameter("The message system attribute '%s' is invalid. The only one is %s with the type String.", name, traceHeader)
		}
		a, err := v.encode("message system attribute", name)
		if err != nil {
			return nil, err
		}
		a.Name = traceAttribute
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b *fsmpb.Attribute) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

func (v attribute) encode(kind, name string) (*fsmpb.Attribute, error) {
	out := &fsmpb.Attribute{Name: name, DataType: v.DataType}
	base, _, _ := strings.Cut(v.DataType, ".")
	capital := strings.ToUpper(kind[:1]) + kind[1:]
	switch {
	case v.DataType == "":
		return nil, invalidParameter("The %s '%s' must contain a non-empty message attribute type.", kind, name)
	case len(v.DataType) > maxTypeBytes || base != "String" && base != "Number" && base != "Binary":
		return nil, invalidParameter("The %s '%s' has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String.", kind, name)
	case base == "Binary" && len(v.BinaryValue) == 0, base != "Binary" && (v.StringValue == nil || *v.StringValue == ""):
		return nil, invalidParameter("%s '%s' must contain a non-empty value of type '%s'.", capital, name, base)
	case base == "Number" && !numberValue.MatchString(*v.StringValue):
		return nil, invalidParameter("Can't cast the value of %s '%s' to a number.", kind, name)
	case base != "Binary" && !isValidText(*v.StringValue):
		return nil, invalidParameter("%s '%s' has an invalid value. %s", capital, name, invalidContents().Message)
	case base == "Binary":
		out.Value = &fsmpb.Attribute_BinaryValue{BinaryValue: v.BinaryValue}
	default:
		out.Value = &fsmpb.Attribute_StringValue{StringValue: *v.StringValue}
	}
	return out, nil
}

// attributeOf returns an attribute as SQS clients know it. Messages from other clients can have one without a type.
func (c *call) attributeOf(a *fsmpb.Attribute) attribute {
	dataType := c.protocol.readable(cmp.Or(a.DataType, "String"))
	if b, ok := a.Value.(*fsmpb.Attribute_BinaryValue); ok {
		return attribute{DataType: dataType, BinaryValue: b.BinaryValue}
	}
	return attribute{DataType: dataType, StringValue: new(c.protocol.readable(a.GetStringValue()))}
}

// selects reports whether MessageAttributeNames of a receive contain an attribute. In ab.*, the dot is no part of the prefix.
func selects(names []string, name string) bool {
	return slices.ContainsFunc(names, func(wanted string) bool {
		prefix, isPrefix := strings.CutSuffix(wanted, ".*")
		return wanted == "All" || wanted == "*" || wanted == name || isPrefix && strings.HasPrefix(name, prefix)
	})
}

func md5OfText(text string) string {
	sum := md5.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// md5OfAttributes returns the sum that SDKs compare, or an empty string if there are no attributes.
func md5OfAttributes(attributes map[string]attribute) string {
	if len(attributes) == 0 {
		return ""
	}
	names := slices.Sorted(maps.Keys(attributes))
	h := md5.New()
	add := func(part []byte) {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part))))
		h.Write(part)
	}
	for _, name := range names {
		v := attributes[name]
		add([]byte(name))
		add([]byte(v.DataType))
		if v.StringValue != nil && !strings.HasPrefix(v.DataType, "Binary") {
			h.Write([]byte{1})
			add([]byte(*v.StringValue))
		} else {
			h.Write([]byte{2})
			add(v.BinaryValue)
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}
