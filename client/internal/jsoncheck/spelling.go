package jsoncheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Spelling finds a payload that has "amountCents" for the field "amount_cents", which
// encoding/json silently leaves at zero. into points to the decoded body.
//
// A decoder that ignores underscores is no substitute: it reads an unknown "_id" over the field "id".
func Spelling(body string, into any) error {
	t := reflect.TypeOf(into).Elem()
	var given any
	if t.Kind() == reflect.Interface || !strings.Contains(body, "{") || json.Unmarshal([]byte(body), &given) != nil {
		return nil
	}
	missing, twin := misspelledField(t, given)
	if missing == "" {
		return nil
	}
	return fmt.Errorf("the payload lacks the field %q, but has %.200q. Use the same name in the sender and in the json tag", missing, twin)
}

// misspelledField returns a required field that decoded JSON lacks at any depth, and the unknown
// name that it has instead. Otherwise it returns empty strings.
func misspelledField(t reflect.Type, given any) (missing, twin string) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return "", ""
	}
	items, _ := given.([]any)
	object, _ := given.(map[string]any)
	switch t.Kind() {
	case reflect.Struct:
		return misspelledInStruct(jsonFieldsOf(t), object)
	case reflect.Map:
		items = slices.Collect(maps.Values(object))
		fallthrough
	case reflect.Slice, reflect.Array:
		for _, item := range items {
			if missing, twin = misspelledField(t.Elem(), item); missing != "" {
				break
			}
		}
	}
	return missing, twin
}

func misspelledInStruct(fields map[string]jsonField, object map[string]any) (missing, twin string) {
	for name, value := range object {
		if field, isKnown := fields[strings.ToLower(name)]; isKnown {
			missing, twin = misspelledField(field.valueType, value)
		} else {
			missing, twin = missingTwinOf(name, fields, object), name
		}
		if missing != "" {
			return missing, twin
		}
	}
	return "", ""
}

// missingTwinOf returns the required field that an object lacks, and that an unknown name may mean.
func missingTwinOf(unknown string, fields map[string]jsonField, object map[string]any) string {
	letters := lettersOf(unknown)
	for _, field := range fields {
		isGiven := func(name string) bool { return strings.EqualFold(name, field.name) }
		if field.isRequired && field.letters == letters && !slices.ContainsFunc(slices.Collect(maps.Keys(object)), isGiven) {
			return field.name
		}
	}
	return ""
}

func lettersOf(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

type jsonField struct {
	name, letters string
	valueType     reflect.Type
	isRequired    bool // it is no pointer, and has neither omitempty nor omitzero
}

// jsonFields has the result of jsonFieldsOf for each type.
var jsonFields sync.Map

// jsonFieldsOf returns the fields of a struct by their names in lower case, because JSON ignores case.
func jsonFieldsOf(t reflect.Type) map[string]jsonField {
	if known, ok := jsonFields.Load(t); ok {
		return known.(map[string]jsonField)
	}
	fields := map[string]jsonField{}
	for _, field := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		isInNamedStruct := len(field.Index) > 1 && t.Field(field.Index[0]).Tag.Get("json") != ""
		if !field.IsExported() || name == "-" || field.Anonymous && name == "" || isInNamedStruct {
			continue
		}
		name = cmp.Or(name, field.Name)
		isRequired := field.Type.Kind() != reflect.Pointer && !strings.Contains(options, "omit")
		fields[strings.ToLower(name)] = jsonField{name, lettersOf(name), field.Type, isRequired}
	}
	jsonFields.Store(t, fields)
	return fields
}
