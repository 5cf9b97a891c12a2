package queue

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"strconv"
)

// Object is a JSON object whose members come from a table, so that no struct has to repeat them.
type Object []Member

// Member is a name and a value in an Object.
type Member struct {
	Name  string
	Value any // in a request, a pointer to the variable that receives it
}

// MarshalJSONTo implements json.MarshalerTo. The members keep their order.
func (o Object) MarshalJSONTo(e *jsontext.Encoder) error {
	if err := e.WriteToken(jsontext.BeginObject); err != nil {
		return err
	}
	for _, m := range o {
		if err := e.WriteToken(jsontext.String(m.Name)); err != nil {
			return err
		}
		if err := json.MarshalEncode(e, m.Value); err != nil {
			return err
		}
	}
	return e.WriteToken(jsontext.EndObject)
}

// Target returns a pointer to a struct with the members as its fields. A request that is decoded into it gets the same errors and
// the same Ignored-Fields as any other. null leaves a variable as it is.
func (o Object) Target() any {
	fields := make([]reflect.StructField, len(o))
	for i, m := range o {
		fields[i] = reflect.StructField{Name: "F" + strconv.Itoa(i), Type: reflect.TypeOf(m.Value), Tag: reflect.StructTag(`json:"` + m.Name + `"`)}
	}
	target := reflect.New(reflect.StructOf(fields))
	for i, m := range o {
		target.Elem().Field(i).Set(reflect.ValueOf(m.Value))
	}
	return target.Interface()
}
