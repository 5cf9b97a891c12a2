package sqs

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"strings"
)

// The query protocol can respond with JSON, which differs from that of the JSON protocol. It has the envelope of the XML, maps are
// lists of pairs, and missing fields are null.

type object = map[string]any

// queryJSONNames has the fields that SQS spells in another way here.
var queryJSONNames = map[string]string{"Messages": "messages", "QueueUrls": "queueUrls"}

// acceptsOnlyJSON reports whether a client asks for JSON. Some HTTP libraries list it among other types by default, while their
// users expect XML.
func acceptsOnlyJSON(r *http.Request) bool {
	accept := r.Header.Get("Accept")
	mediaType, _, _ := strings.Cut(accept, ";")
	return !strings.Contains(accept, ",") && strings.EqualFold(strings.TrimSpace(mediaType), "application/json")
}

func resultAsJSON(c *call, output any) Response {
	envelope := object{"ResponseMetadata": object{"RequestId": c.ID}}
	if output != nil {
		envelope[c.Action+"Result"] = jsonValue(reflect.ValueOf(output))
	}
	return queryJSON(c, http.StatusOK, object{c.Action + "Response": envelope}, nil)
}

func errorAsJSON(c *call, e *Error, message string) Response {
	return queryJSON(c, e.status(), object{"Error": object{"Type": e.fault(), "Code": e.code(), "Message": message}, "RequestId": c.ID}, e)
}

func queryJSON(c *call, status int, content object, failure error) Response {
	body, err := json.Marshal(content, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // an error can quote the request
	header := map[string]string{"X-Amzn-Requestid": c.ID, "Content-Type": "application/json"}
	return Response{Status: status, Header: header, Body: body, Err: errors.Join(failure, err)}
}

func jsonValue(v reflect.Value) any {
	if v = reflect.Indirect(v); v.Kind() == reflect.Struct {
		return jsonFields(v)
	}
	return v.Interface()
}

func jsonFields(from reflect.Value) object {
	out := object{}
	for i := range from.NumField() {
		field, v := from.Type().Field(i), from.Field(i)
		name := cmp.Or(queryJSONNames[jsonName(field)], jsonName(field))
		item, key, value := flat(field)
		isRequired := name == "Successful" || name == "Failed" || !strings.Contains(field.Tag.Get("json"), ",omit")
		switch {
		case field.Anonymous:
			maps.Copy(out, jsonFields(v))
		case !isRequired && (v.IsZero() || item != "" && v.Len() == 0):
			out[name] = nil
		case item == "":
			out[name] = jsonValue(v)
		default:
			out[name] = jsonItems(v, key, value)
		}
	}
	return out
}

// jsonItems returns the items of a list, or the pairs of a map with the given field names.
func jsonItems(v reflect.Value, key, value string) (items []any) {
	if key == "" {
		for n := range v.Len() {
			items = append(items, jsonValue(v.Index(n)))
		}
		return items
	}
	for _, k := range sortedKeys(v) {
		items = append(items, object{key: k.String(), value: jsonValue(v.MapIndex(k))})
	}
	return items
}
