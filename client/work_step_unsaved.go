package client

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// unsavedKey is the only field of the object that all libraries save for a value without JSON.
const unsavedKey = "$unsaved"

// unsavedValue is what a reader of the type any gets instead of a value that was not saved.
// So a handler that ignores the value continues, and one that asserts its type or encodes it fails.
type unsavedValue struct{ what string }

// Error says why there is no value.
func (v unsavedValue) Error() string {
	return fmt.Sprintf("the work has succeeded, but its value was not saved (%s). Return only the data that you need", v.what)
}

// MarshalJSON fails.
func (v unsavedValue) MarshalJSON() ([]byte, error) { return nil, v }

// canSkipValue reports whether a step whose value has the type T is done even if JSON rejects that value.
func canSkipValue[T any]() bool {
	return reflect.TypeFor[T]() == reflect.TypeFor[any]()
}

// unsavedText returns what a step saves instead of a value.
func unsavedText(what string) string {
	text, _ := json.Marshal(map[string]string{unsavedKey: what}) // strings cannot fail
	return string(text)
}

// findUnsaved reports whether a saved text comes from unsavedText.
func findUnsaved(text string) (unsavedValue, bool) {
	var fields map[string]string
	if !strings.Contains(text, unsavedKey) || json.Unmarshal([]byte(text), &fields) != nil {
		return unsavedValue{}, false
	}
	what, ok := fields[unsavedKey]
	return unsavedValue{what}, ok && len(fields) == 1
}

// decodeSaved is json.Unmarshal for the value of a step, or the result of a job. A reader without
// room for data, such as a struct{}, does not miss an unsaved value.
func decodeSaved(text string, into any) error {
	unsaved, ok := findUnsaved(text)
	if !ok {
		return json.Unmarshal([]byte(text), into)
	}
	if untyped, ok := into.(*any); ok {
		*untyped = unsaved
		return nil
	}
	t := reflect.TypeOf(into)
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Size() == 0 {
		return nil
	}
	return unsaved
}
