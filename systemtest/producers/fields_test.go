//go:build system

package producers

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

type schema struct {
	Ref        string `yaml:"$ref"`
	Type       any
	Format     string
	Minimum    float64
	Enum       []any
	Required   []string
	Properties map[string]schema
}

// TestSystemQuickLibrariesHaveEveryField fails for a new field of the API until each library sends it.
func TestSystemQuickLibrariesHaveEveryField(t *testing.T) {
	t.Parallel()
	type api struct {
		Components struct{ Schemas map[string]schema }
	}
	schemas := fixture.Documents[api](t, "httpd/openapi.yaml")[0].Components.Schemas
	settings := samples(t, schemas, "NewQueue")
	delete(settings, "defaults") // each library chooses them
	options := map[string]fields{"send": samples(t, schemas, "SendMessage"), "batch": samples(t, schemas, "SendEntry")}
	for _, all := range options {
		delete(all, "Continues") // the handlers of the libraries have follow-up jobs instead
		delete(all, "OverflowOwnQueue")
	}
	forEachLibrary(t, func(t *testing.T, l library) {
		if l.usesStream {
			t.Skip("the stream has the same encoder as HTTP")
		}
		url, received := startRecorder(t)
		d := startDriver(t, l, url, "key", 0)
		check := func(c call, name string, want any) {
			d.expect(c.Call+" with "+name, d.begin(c), success)
			if got := (<-received)[name]; !reflect.DeepEqual(inUTC(got), want) {
				t.Errorf("%s: %s arrives as %v, want %v", c.Call, name, got, want)
			}
		}
		for name, value := range settings {
			check(call{Call: "create", Queue: "jobs", Settings: fields{name: value}}, name, value)
		}
		for kind, all := range options {
			for name, value := range all {
				check(call{Call: kind, Queue: "jobs", Messages: []fields{{"MessageBody": "a", "MessageDeduplicationId": "key", name: value}}}, name, value)
			}
		}
	})
}

// samples returns a value for each optional field of a schema.
func samples(t *testing.T, schemas map[string]schema, of string) fields {
	all := fields{}
	for name, s := range schemas[of].Properties {
		if s.Ref != "" {
			s = schemas[path.Base(s.Ref)]
		}
		switch {
		case slices.Contains(schemas[of].Required, name):
		case len(s.Enum) > 0:
			all[name] = s.Enum[len(s.Enum)-1]
		case s.Type == "integer":
			all[name] = max(s.Minimum, 0) + 7
		case s.Type == "boolean":
			all[name] = true
		case s.Format == "date-time":
			all[name] = "2040-01-02T03:04:05Z"
		case s.Type == "string":
			all[name] = "text"
		case s.Type == "array":
			all[name] = []any{"a", "b"}
		case s.Type == "object" && s.Properties == nil:
			all[name] = fields{"any_Name": "text"}
		default:
			t.Fatalf("%s.%s: add a sample for the type %v", of, name, s.Type)
		}
	}
	if len(all) == 0 {
		t.Fatalf("the schema %s has no optional fields", of)
	}
	return all
}

// inUTC gives all times the same spelling.
func inUTC(value any) any {
	if at, err := time.Parse(time.RFC3339, fmt.Sprint(value)); err == nil {
		return at.UTC().Format(time.RFC3339)
	}
	return value
}

// startRecorder starts a server that accepts every queue and message, and reports their fields.
func startRecorder(t *testing.T) (url string, received chan fields) {
	received = make(chan fields, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet { // create can read the queue afterwards
			fmt.Fprintf(w, `{"name": %q}`, path.Base(r.URL.Path))
			return
		}
		var in fields
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			t.Error(err)
		}
		if entries, ok := in["Entries"].([]any); ok {
			in = entries[0].(fields)
		}
		if queues, ok := in["queues"].([]any); ok {
			in = queues[0].(fields)
		}
		received <- in
		fmt.Fprintf(w, `{"changes": [], "notes": [], "ready": [], "undeclared": [], "name": "jobs", "MessageId": "1", "Successful": [{"Id": "%v", "MessageId": "1"}]}`, in["Id"])
	}))
	t.Cleanup(server.Close)
	return server.URL, received
}
