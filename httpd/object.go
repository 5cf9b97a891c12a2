package httpd

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"strconv"
)

// object is a JSON object whose members come from a table, so that no struct has to repeat them.
type object []member

type member struct {
	name  string
	value any // in a request, a pointer to the variable that receives it
}

// MarshalJSONTo implements json.MarshalerTo. The members keep their order.
func (o object) MarshalJSONTo(e *jsontext.Encoder) error {
	if err := e.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, m := range o {
		if err := e.WriteToken(jsontext.String(m.name)); err != nil {
			return err
		}
		if err := json.MarshalEncode(e, m.value); err != nil {
			return err
		}
	}
	return e.WriteToken(jsontext.EndObject)
}

// target returns a pointer to a struct with the members as its fields. A request that is decoded into it gets the same errors and
// the same Ignored-Fields as any other. null leaves a variable as it is.
func (o object) target() any {
	fields := make([]reflect.StructField, len(o))
	for i, m := range o {
		fields[i] = reflect.StructField{Name: "F" + strconv.Itoa(i), Type: reflect.TypeOf(m.value), Tag: reflect.StructTag(`json:"` + m.name + `"`)}
	}
	target := reflect.New(reflect.StructOf(fields))
	for i, m := range o {
		target.Elem().Field(i).Set(reflect.ValueOf(m.value))
	}
	return target.Interface()
}
