package httpd

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// TestLimitsInSentences checks the limits that only the text of the document has.
func TestLimitsInSentences(t *testing.T) {
	text := strings.Join(strings.Fields(string(openAPIText)), " ")
	for sentence, ok := range map[string]bool{
		"The access token is valid for 15 minutes":                       limits.AccessTokenLife == 15*time.Minute,
		"The refresh token is valid for 7 days":                          limits.RefreshTokenLife == 7*24*time.Hour,
		"again within 10 seconds":                                        limits.RefreshGrace == 10*time.Second,
		"Keys are valid for 10 minutes":                                  limits.ResultLifetime == 10*time.Minute,
		"latest 10,000 keys of a user":                                   limits.MaxIdempotencyKeys == 10_000,
		"The cluster has 10,000 users":                                   limits.MaxUsers == 10_000,
		"The cluster has 100,000 queues":                                 limits.MaxQueues == 100_000,
		"A cluster can have 10,000 API keys":                             limits.MaxAPIKeys == 10_000,
		"A cluster can have 100 join tokens":                             limits.MaxJoinKeys == 100,
		"The cluster has 100,000 long polls":                             limits.MaxLongPolls == 100_000,
		"are listed for 7 days":                                          limits.TaskLifetime == 7*24*time.Hour,
		"1,000 tasks that have not ended":                                limits.MaxTasks == 1_000,
		"The maximum is ten years":                                       limits.MaxDelay == 10*365*24*time.Hour,
		"Body and attributes can have 1 MiB together":                    limits.MaxMessageBytes == 1<<20,
		"Their errors can have 1 MiB together":                           limits.MaxMessageBytes == 1<<20,
		"The received messages, at most 1 MiB":                           limits.MaxReceiveBytes == 1<<20,
		"A request examines up to 10,000 messages":                       limits.MaxPeekExamined == 10_000,
		"The default is 10,000":                                          setting.Named("max_length").Default == 10_000,
		"The default is 30":                                              setting.Named("visibility_timeout").Default == 30,
		"100,000 sets that have not ended":                               limits.MaxSets == 100_000,
		"100,000 waits for jobs and sets":                                limits.MaxWaits == 100_000,
		"Sets stay for 7 days":                                           limits.SetLifetime == 7*24*time.Hour,
		"nor its seal for a day":                                         limits.SetIdleTime == 24*time.Hour,
		"in up to 256 KiB":                                               limits.MaxResultBytes == 256<<10,
		"A job keeps its newest 1 MiB":                                   limits.MaxOutputBytes == 1<<20,
		"A text of up to 1 KiB":                                          limits.MaxProgressBytes == 1<<10,
		"For one message, from 0 to 20":                                  limits.MaxWait == 20*time.Second,
		"can have 16 KiB together":                                       limits.MaxSetBytes == 16<<10,
		"more than 8 MiB (messages and declarations)":                    wire.MaxBodyBytes == 8<<20,
		"64 KiB (other requests) or 8 KiB (requests without credentials": wire.MaxSmallBodyBytes == 64<<10 && wire.MaxPublicBodyBytes == 8<<10,
	} {
		if !ok || !strings.Contains(text, sentence) {
			t.Errorf("openapi.yaml lacks %q, or the limit is another one", sentence)
		}
	}
}

// documentedRequest is an example of a request and its schema.
type documentedRequest struct {
	method, path string
	schema       *openapi3.Schema
	example      string
}

// documentedRequests returns the requests that have a body, by operation or action.
func documentedRequests(t *testing.T) map[string]documentedRequest {
	t.Helper()
	all := map[string]documentedRequest{}
	add := func(name, method, path string, s *openapi3.Schema, example any) {
		text, err := json.Marshal(example)
		if err != nil || example == nil {
			t.Errorf("%s has no example: %v", name, err)
		}
		all[name] = documentedRequest{method, path, s, string(text)}
	}
	c := documentOf(t)
	for path, item := range c.doc.Paths.Map() {
		for method, op := range item.Operations() {
			if op.RequestBody == nil {
				continue
			}
			path := strings.NewReplacer("{name}", "x", "{id}", "1", "{prefix}", "q").Replace(path)
			m := op.RequestBody.Value.Content["application/json"]
			if len(m.Examples) == 0 {
				add(op.OperationID, method, path, m.Schema.Value, m.Example)
			}
			for action, example := range m.Examples {
				add(action, method, "/v1/queue/q", c.doc.Components.Schemas[action].Value, example.Value.Value)
			}
		}
	}
	return all
}

// TestLimitsOfTheDocumentAreThoseOfTheHandlers sends variants of each example: without a required
// field, with a value at the limit of a field, and with a value just outside it.
func TestLimitsOfTheDocumentAreThoseOfTheHandlers(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	tried := 0
	for name, r := range documentedRequests(t) {
		for _, edge := range edgesOf(t, r.schema, r.example) {
			tried++
			got := a.do(r.method, r.path, edge.body)
			if refused := got.status == 400 && strings.Contains(got.text("detail"), edge.field); refused == edge.allowed {
				t.Errorf("%s with %s: allowed by the document: %v, response %d %s", name, decode.Clip(edge.body), edge.allowed, got.status, got.body)
			}
		}
	}
	if tried < 100 {
		t.Errorf("only %d requests", tried)
	}
}

// edge is a request with one field at a limit or just outside it.
type edge struct {
	field, body string
	allowed     bool
}

// edgesOf returns copies of an example, each with another value of one field.
func edgesOf(t *testing.T, s *openapi3.Schema, example string) []edge {
	t.Helper()
	var all []edge
	add := func(field string, allowed bool, change func(fields map[string]any)) {
		var fields map[string]any
		if err := json.Unmarshal([]byte(example), &fields); err != nil {
			t.Fatal(err)
		}
		change(fields)
		body, err := json.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, edge{field, string(body), allowed})
	}
	for _, field := range s.Required {
		add(field, false, func(f map[string]any) { delete(f, field) })
	}
	for field, ref := range s.Properties {
		for _, value := range wrongValues(ref.Value) {
			add(field, false, func(f map[string]any) { f[field] = value })
		}
		for _, value := range edgeValues(ref.Value) {
			add(field, true, func(f map[string]any) {
				f[field] = value
				if field == "FailedSignal" { // its description asks for these
					f["FailedStep"], f["Dead"] = "approval", true
				}
			})
		}
		if ref.Value.Items == nil || ref.Value.Items.Value.Properties == nil {
			continue
		}
		entries, ok := exampleField(t, example, field).([]any)
		if !ok {
			continue
		}
		first, err := json.Marshal(entries[0])
		if err != nil {
			t.Fatal(err)
		}
		for _, inner := range edgesOf(t, ref.Value.Items.Value, string(first)) {
			add(inner.field, inner.allowed, func(f map[string]any) { f[field] = []any{json.RawMessage(inner.body)} })
		}
	}
	return all
}

func exampleField(t *testing.T, example, field string) any {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal([]byte(example), &fields); err != nil {
		t.Fatal(err)
	}
	return fields[field]
}

// wrongValues returns values that a schema just does not allow.
func wrongValues(s *openapi3.Schema) []any {
	var all []any
	if s.Min != nil {
		all = append(all, int64(*s.Min)-1)
	}
	if s.Max != nil {
		all = append(all, int64(*s.Max)+1)
	}
	if s.MinLength > 0 {
		all = append(all, strings.Repeat("a", int(s.MinLength)-1))
	}
	if s.MaxLength != nil && *s.MaxLength <= 1000 {
		all = append(all, strings.Repeat("a", int(*s.MaxLength)+1))
	}
	if s.Pattern != "" || len(s.Enum) > 0 {
		all = append(all, "a\tb")
	}
	if s.MaxItems != nil && s.Items.Value.Type.Is("string") {
		all = append(all, make([]string, *s.MaxItems+1))
	}
	if s.MinItems > 0 {
		all = append(all, []any{})
	}
	if s.Items != nil && len(s.Items.Value.Enum) > 0 {
		all = append(all, []string{"a b"})
	}
	return all
}

// edgeValues returns the lowest and the highest values that a schema allows.
func edgeValues(s *openapi3.Schema) []any {
	var all []any
	if s.Min != nil {
		all = append(all, int64(*s.Min))
	}
	if s.Max != nil {
		all = append(all, int64(*s.Max))
	}
	if s.MinLength > 0 {
		all = append(all, strings.Repeat("a", int(s.MinLength)))
	}
	if s.MaxLength != nil && *s.MaxLength <= 1000 {
		all = append(all, strings.Repeat("a", int(*s.MaxLength)))
	}
	return append(all, s.Enum...)
}
