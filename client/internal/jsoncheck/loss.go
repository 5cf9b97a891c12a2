package jsoncheck

import (
	"bytes"
	"encoding"
	"encoding/json" // v1: it writes users' values, which are stored
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// maxExactInteger is the limit up to which a float64 has all integers. It has 16 digits.
const maxExactInteger = 1 << 53

// maxLossDepth ends the search in a cycle through a field that JSON leaves out.
const maxLossDepth = 16

// Marshal is json.Marshal, but fails if a reader would get another value.
func Marshal(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil || !mayHaveLoss(text) {
		return text, err
	}
	return text, lossOf(value, false)
}

// mayHaveLoss looks for the traces of a loss, so that most values need no reflection.
func mayHaveLoss(text []byte) bool {
	digits := 0
	for i, b := range text {
		digits++
		if b < '0' || b > '9' {
			digits = 0
		} else if digits == 16 && (i < 16 || text[i-16] != '.') { // long fractions are common
			return true
		}
	}
	return bytes.Contains(text, []byte("\ufffd")) || bytes.Contains(text, []byte("{}"))
}

// StepLoss returns an error if JSON changes the value of a step, whose reader has the same type.
func StepLoss(value any) error { return lossOf(value, true) }

func lossOf(value any, isStep bool) error {
	if loss := lossIn(reflect.ValueOf(value), isStep, false, maxLossDepth); loss != "" {
		return errors.New("JSON changes " + loss)
	}
	return nil
}

// lossIn describes the first part of a value that JSON changes, or returns "".
// Inside an interface, a reader decodes all numbers as float64.
func lossIn(v reflect.Value, isStep, inInterface bool, depth int) (loss string) {
	if depth == 0 || !v.IsValid() || v.IsZero() || hasOwnJSON(v.Type()) {
		return ""
	}
	visit := func(part reflect.Value) {
		if loss == "" {
			loss = lossIn(part, isStep, inInterface || v.Kind() == reflect.Interface, depth-1)
		}
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		visit(v.Elem())
	case reflect.Map, reflect.Slice, reflect.Array:
		if v.Kind() != reflect.Map && v.Type().Elem().Kind() == reflect.Uint8 {
			break
		}
		for key, element := range v.Seq2() {
			visit(key)
			visit(element)
		}
	case reflect.Struct:
		hasExported := false
		for field, part := range v.Fields() {
			hasExported = hasExported || field.IsExported() || field.Anonymous
			if (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" {
				visit(part)
			} else if isStep && loss == "" && isForgottenField(field) && !part.IsZero() {
				loss = "the field " + field.Name + ` to its zero value: export it, or tag it with json:"-"`
			}
		}
		if !hasExported {
			return "a struct without exported fields to {}: begin their names with a capital letter"
		}
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return "a string that is not UTF-8: use []byte for binary data"
		}
	}
	isHuge := v.CanInt() && (v.Int() > maxExactInteger || v.Int() < -maxExactInteger) ||
		v.CanUint() && v.Uint() > maxExactInteger
	if isHuge && inInterface {
		return "an integer above 2^53 in an any, which a reader rounds: use a field of type int64, a json.Number or a string"
	}
	return loss
}

// isForgottenField reports whether a field that JSON leaves out looks like data. Other modules and
// protobuf keep caches in such fields, and users cannot change those types.
func isForgottenField(field reflect.StructField) bool {
	isBasic := field.Type.Kind() <= reflect.Float64 || field.Type.Kind() == reflect.String
	isOwn := field.PkgPath == "main" || strings.HasPrefix(field.PkgPath+"/", mainModule()+"/")
	return isBasic && isOwn && field.Tag.Get("json") != "-" && field.Name != "sizeCache"
}

var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
})

// marshalers are the interfaces through which encoding/json lets a type write itself.
var marshalers = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[jsonv2.MarshalerTo](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextAppender](),
}

// hasOwnJSON reports whether a type decides itself how it is written.
func hasOwnJSON(t reflect.Type) bool {
	return slices.ContainsFunc(marshalers, reflect.PointerTo(t).Implements)
}
