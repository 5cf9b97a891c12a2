package app

import (
	"encoding/json" // v1: the types of users' payloads are written for its rules
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// None is the payload or result of a job that has none. Its value is nil.
type None *struct{}

// Dead is the payload of a job in Options.OnDead. It describes the job that has died.
// In a Dead[any], a payload that is not JSON is a string.
type Dead[T any] struct {
	Payload          T
	ID, Queue, Error string
}

// notice is a *Dead. Its parts point to what the body and each attribute of a message hold.
type notice interface {
	parts() (any, map[string]*string)
}

func (d *Dead[T]) parts() (any, map[string]*string) {
	const p = "fastqueue.dead."
	return &d.Payload, map[string]*string{p + "id": &d.ID, p + "queue": &d.Queue, p + "error": &d.Error}
}

func partsOf(payload any) (body any, attributes map[string]*string) {
	if dead, ok := payload.(notice); ok {
		return dead.parts()
	}
	return payload, nil
}

func (*Job[In, Out]) takesDead(payload reflect.Type) bool {
	body, attributes := partsOf(new(In))
	return attributes != nil && payload.AssignableTo(reflect.TypeOf(body).Elem())
}

// decode is json.Unmarshal, but rejects JSON of another type that would leave the value empty.
func decode(body string, into any) error {
	if err := json.Unmarshal([]byte(body), into); err != nil {
		return err
	}
	value := reflect.ValueOf(into).Elem()
	nullable := []reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice}
	if strings.TrimSpace(body) == "null" && !slices.Contains(nullable, value.Kind()) {
		return fmt.Errorf("null is not a %s", value.Type())
	}
	value = reflect.Indirect(value)
	if value.Kind() != reflect.Slice && !isEmpty(value) {
		return nil
	}
	var items []json.RawMessage
	beginsEmpty := value.Kind() == reflect.Slice && value.Len() > 0 && isEmpty(value.Index(0))
	if beginsEmpty && json.Unmarshal([]byte(body), &items) == nil && len(items) > 0 {
		return decode(string(items[0]), reflect.New(value.Type().Elem()).Interface())
	}
	var fields map[string]any
	if !isEmpty(value) || json.Unmarshal([]byte(body), &fields) != nil || len(fields) == 0 {
		return nil
	}
	for name := range fields {
		probe := json.NewDecoder(strings.NewReader(fmt.Sprintf("{%q:null}", name)))
		probe.DisallowUnknownFields()
		if probe.Decode(reflect.New(value.Type()).Interface()) == nil {
			return nil
		}
	}
	return fmt.Errorf("it has none of the fields of %s", value.Type())
}

func isEmpty(v reflect.Value) bool {
	return reflect.Indirect(v).Kind() == reflect.Struct && reflect.Indirect(v).IsZero()
}

// validate calls the method Validate of a payload, if it has one and is not a nil pointer.
func validate[In any](in *In) error {
	payload := reflect.ValueOf(in)
	if payload.Elem().Kind() == reflect.Pointer {
		payload = payload.Elem()
	}
	if v, ok := payload.Interface().(interface{ Validate() error }); ok && !payload.IsNil() {
		return v.Validate()
	}
	return nil
}

// orEmpty replaces a nil slice or map, or a pointer to one, because other languages reject null.
func orEmpty(value any) any {
	switch value.(type) {
	case json.Marshaler, jsonv2.MarshalerTo:
		return value
	}
	switch v := reflect.Indirect(reflect.ValueOf(value)); {
	case v.Kind() == reflect.Slice && v.IsNil():
		return reflect.MakeSlice(v.Type(), 0, 0).Interface()
	case v.Kind() == reflect.Map && v.IsNil():
		return struct{}{}
	}
	return value
}
