package client

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// unsavedKey is the only field of the object that all libraries save for a value without JSON.
const unsavedKey = "$unsaved"

// unsavedValue is what a step of the type any returns instead of a value that it could not save.
// So a handler that ignores the value continues, and one that asserts its type or encodes it fails.
type unsavedValue struct{ what string }

// Error says why there is no value.
func (v unsavedValue) Error() string {
	return fmt.Sprintf("the step has succeeded, but its value (%s) was not saved, because it is not JSON. "+
		"Let the step return only the data that you need", v.what)
}

// MarshalJSON fails.
func (v unsavedValue) MarshalJSON() ([]byte, error) { return nil, v }

// canSkipValue reports whether a step whose value has the type T is done even if JSON rejects that value.
func canSkipValue[T any]() bool {
	return reflect.TypeFor[T]() == reflect.TypeFor[any]()
}

// unsavedText returns what a step saves instead of a value.
func unsavedText(value any) string {
	text, _ := json.Marshal(map[string]string{unsavedKey: fmt.Sprintf("%T", value)}) // strings cannot fail
	return string(text)
}

// findUnsaved reports whether the saved text of a step comes from unsavedText.
func findUnsaved(text string) (unsavedValue, bool) {
	var fields map[string]string
	if !strings.Contains(text, unsavedKey) || json.Unmarshal([]byte(text), &fields) != nil {
		return unsavedValue{}, false
	}
	what, ok := fields[unsavedKey]
	return unsavedValue{what}, ok && len(fields) == 1
}

// decodeStep is decode for the value of a step.
func (f *flow) decodeStep(text string, into any, name string) error {
	unsaved, ok := findUnsaved(text)
	if !ok {
		return f.decode(text, into, "the value of step", name)
	}
	if untyped, ok := into.(*any); ok {
		*untyped = unsaved
		return nil
	}
	return f.endLocking(invalidStep("the value of step %q cannot be read: %v", name, unsaved))
}
