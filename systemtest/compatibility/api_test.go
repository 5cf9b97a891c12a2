//go:build system

package compatibility

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// The tests of httpd compare each version's OpenAPI document and table of errors with its handlers.
func TestSystemQuickRoutesFieldsAndErrors(t *testing.T) {
	t.Parallel()
	today := describeAPI(t, openAPIOf(t, harness.Program(t)), errorCodes(t, todaysSource(t)))
	document := recording(t, release.Latest, "openapi.json", func() []byte {
		return openAPIOf(t, release.Program(t, release.Latest))
	})
	codes := recorded(t, "errors", func() facts {
		return errorCodes(t, releasedSource(t))
	})
	released := describeAPI(t, document, codes)
	lost := released.facts.requireSome(t, 300).without(today.facts)
	for _, field := range today.required.without(released.required) {
		if released.facts[today.parents[field]] {
			lost = append(lost, field+" was not required")
		}
	}
	reportLost(t, lost)
}

// api describes the HTTP API of a version.
type api struct {
	facts    facts
	required facts             // fields and parameters that a request must have
	parents  map[string]string // for each of them, the fact that its object or operation exists
}

const errorResponse = "error response "

var (
	pathParameter = regexp.MustCompile(`\{\w+\}`)
	errorRow      = regexp.MustCompile("(?m)^\\| (\\d{3}) \\| `(\\w+)` \\|")
)

func openAPIOf(t *testing.T, program string) []byte {
	return []byte(startNode(t, program).request(http.MethodGet, "/openapi.json", ""))
}

func describeAPI(t *testing.T, openAPI []byte, errorCodes facts) *api {
	t.Helper()
	document, err := openapi3.NewLoader().LoadFromData(openAPI)
	must(t, err)
	a := &api{errorCodes, facts{}, map[string]string{}}
	for path, item := range document.Paths.Map() {
		for method, op := range item.Operations() {
			a.addOperation(method+" "+pathParameter.ReplaceAllString(path, "{}"), op, item.Parameters)
		}
	}
	return a
}

func errorCodes(t *testing.T, source string) facts {
	codes := facts{}
	for _, row := range errorRow.FindAllStringSubmatch(readFile(t, source, "docs/errors.md"), -1) {
		codes.add("error code %s has status %s", row[2], row[1])
	}
	return codes.requireSome(t, 30)
}

func (a *api) addOperation(name string, op *openapi3.Operation, shared openapi3.Parameters) {
	a.facts[name] = true
	for _, p := range slices.Concat(shared, op.Parameters) {
		if p.Value.In == openapi3.ParameterInPath {
			continue
		}
		at := fmt.Sprintf("%s, %s parameter %s", name, p.Value.In, p.Value.Name)
		a.addSchema(at, p.Value.Schema.Value, true, nil)
		if p.Value.Required {
			a.required[at], a.parents[at] = true, name
		}
	}
	if op.RequestBody != nil {
		for _, media := range op.RequestBody.Value.Content {
			a.addSchema(name+", request ", media.Schema.Value, true, nil)
		}
	}
	for status, response := range op.Responses.Map() {
		at := name + ", response " + status + " "
		if status[0] == '2' {
			a.facts[at] = true
			for header := range response.Value.Headers {
				if header != "X-Request-Id" { // every response has it
					a.facts.add("%sheader %s", at, header)
				}
			}
		} else {
			at = errorResponse
		}
		if media := response.Value.Content["application/json"]; media != nil && status != "default" {
			a.addSchema(at, media.Schema.Value, false, nil)
		}
	}
}

// addSchema adds a value with all its fields. around are the schemas that contain it.
func (a *api) addSchema(at string, s *openapi3.Schema, request bool, around []*openapi3.Schema) {
	if slices.Contains(around, s) {
		return
	}
	around = append(around, s)
	if action := s.Properties["Action"]; action != nil && len(action.Value.Enum) == 1 {
		at += fmt.Sprint(action.Value.Enum[0])
	}
	a.facts[at] = true
	for _, kind := range s.Type.Slice() {
		if kind != "null" || request {
			a.facts.add("%s is of type %s", at, kind)
		}
	}
	for _, value := range s.Enum {
		if at != errorResponse+".code" { // the table of errors has the codes
			a.facts.add("%s can be %v", at, value)
		}
	}
	for name, field := range s.Properties {
		a.addSchema(at+"."+name, field.Value, request, around)
		if request && slices.Contains(s.Required, name) {
			a.required[at+"."+name], a.parents[at+"."+name] = true, at
		}
	}
	if s.Items != nil {
		a.addSchema(at+"[]", s.Items.Value, request, around)
	}
	if other := s.AdditionalProperties.Schema; other != nil {
		a.addSchema(at+".*", other.Value, request, around)
	}
	for _, alternative := range slices.Concat(s.OneOf, s.AnyOf, s.AllOf) {
		a.addSchema(at, alternative.Value, request, around)
	}
}
