package httpd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// checker compares requests and responses with openapi.yaml.
type checker struct{ doc *openapi3.T }

// apiChecker makes one checker for all tests, because it takes longer than most of them.
var apiChecker = sync.OnceValues(func() (*checker, error) {
	p, err := openAPI()
	if err != nil {
		return nil, err
	}
	doc, err := openapi3.NewLoader().LoadFromData(p.body)
	if err != nil {
		return nil, fmt.Errorf("openapi.yaml: %w", err)
	}
	addHiddenFields(doc.Components.Schemas)
	for _, item := range doc.Paths.Map() {
		for _, op := range item.Operations() {
			op.Parameters = append(op.Parameters, item.Parameters...)
			for _, r := range op.Responses.Map() {
				for _, m := range r.Value.Content {
					rejectUnknownFields(m.Schema)
				}
			}
		}
	}
	return &checker{doc}, nil
})

// addHiddenFields adds the fields that the API has only for programs of the previous release. The
// document leaves them out.
func addHiddenFields(schemas openapi3.Schemas) {
	edition := openapi3.NewIntegerSchema().WithMin(1).WithMax(2)
	workflow := openapi3.NewBoolSchema()
	for _, s := range []*openapi3.Schema{edition, workflow} {
		s.Deprecated, s.Description = true, "Only for the previous release."
	}
	for _, name := range []string{"NewQueue", "QueueChange", "QueueDetails"} {
		schemas[name].Value.WithProperty("edition", edition).WithProperty("workflow", workflow)
	}
	schemas["ReceivedMessages"].Value.WithProperty("Edition", edition).WithProperty("Workflow", workflow)
}

// rejectUnknownFields changes the schema of a response, so that a field that is not documented is
// an error. Clients have to accept new fields, so the document itself does not say so.
func rejectUnknownFields(ref *openapi3.SchemaRef) {
	if ref == nil {
		return
	}
	s := ref.Value
	if len(s.Properties) > 0 {
		s.AdditionalProperties.Has = new(bool)
	}
	for _, p := range s.Properties {
		rejectUnknownFields(p)
	}
	for _, one := range s.OneOf {
		rejectUnknownFields(one)
	}
	rejectUnknownFields(s.Items)
	rejectUnknownFields(s.AdditionalProperties.Schema)
}

// exchange is one request and its response.
type exchange struct {
	method, path string // as sent, with its query
	request      []byte
	status       int
	header       http.Header
	response     []byte
}

// check returns an error if the document does not allow an exchange.
func (c *checker) check(x exchange) error {
	u, err := url.ParseRequestURI(x.path)
	if err != nil {
		return fmt.Errorf("path: %w", err)
	}
	op, pattern, values := c.find(x.method, u.EscapedPath())
	if op == nil {
		return c.checkNowhere(x)
	}
	if err := c.checkResponse(op, x); err != nil {
		return fmt.Errorf("response of %s %s: %w", x.method, pattern, err)
	}
	if x.status >= 300 {
		return nil
	}
	if err := checkParameters(op, values, u.Query()); err != nil {
		return fmt.Errorf("request %s %s: %w", x.method, pattern, err)
	}
	if err := checkRequest(op, x.request); err != nil {
		return fmt.Errorf("request %s %s: %w", x.method, pattern, err)
	}
	return nil
}

// checkHeaders returns an error if a response lacks a documented header.
func (c *checker) checkHeaders(x exchange) error {
	if x.header.Get("X-Request-Id") == "" {
		return fmt.Errorf("the response %d of %s %s has no X-Request-Id", x.status, x.method, x.path)
	}
	op, _, _ := c.find(x.method, strings.Split(x.path, "?")[0])
	if op == nil {
		return nil
	}
	optional := []string{"Link", wire.ReplayedHeader, ignoredHeader}
	if !apierror.MayRetry(x.status) {
		optional = append(optional, "Retry-After")
	}
	for name := range responseOf(op, x.status).Headers {
		if x.header.Get(name) == "" && !slices.Contains(optional, name) {
			return fmt.Errorf("the response %d of %s %s has no header %s", x.status, x.method, x.path, name)
		}
	}
	return nil
}

// responseOf returns the documentation of a status.
func responseOf(op *openapi3.Operation, status int) *openapi3.Response {
	if r := op.Responses.Status(status); r != nil {
		return r.Value
	}
	return op.Responses.Default().Value
}

// find returns the operation of a request and the parameters in its path.
func (c *checker) find(method, path string) (op *openapi3.Operation, pattern string, values map[string]string) {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	for _, pattern := range c.doc.Paths.InMatchingOrder() {
		values, ok := matchPath(pattern, path)
		if ok {
			return c.doc.Paths.Value(pattern).GetOperation(method), pattern, values
		}
	}
	return nil, "", nil
}

func matchPath(pattern, path string) (map[string]string, bool) {
	names, parts := strings.Split(pattern, "/"), strings.Split(path, "/")
	if len(names) != len(parts) {
		return nil, false
	}
	values := map[string]string{}
	for i, name := range names {
		if !strings.HasPrefix(name, "{") {
			if name != parts[i] {
				return nil, false
			}
			continue
		}
		value, err := url.PathUnescape(parts[i])
		if err != nil || parts[i] == "" {
			return nil, false
		}
		values[strings.Trim(name, "{}")] = value
	}
	return values, true
}

// checkNowhere checks the response for a path that is not documented. It must be one of two errors.
func (c *checker) checkNowhere(x exchange) error {
	var body apierror.Body
	if err := json.Unmarshal(x.response, &body); err != nil && x.method != http.MethodHead {
		return fmt.Errorf("%s %s is not documented, and the response is %d %s", x.method, x.path, x.status, x.response)
	}
	if x.status != 404 && x.status != 405 || body.Code != apierror.CodeNotFound && body.Code != apierror.CodeMethodNotAllowed {
		return fmt.Errorf("%s %s is not documented, and the response is %d %s", x.method, x.path, x.status, x.response)
	}
	return nil
}

func (c *checker) checkResponse(op *openapi3.Operation, x exchange) error {
	r := responseOf(op, x.status)
	if len(r.Content) == 0 {
		if len(x.response) > 0 {
			return fmt.Errorf("a body is not documented: %s", x.response)
		}
		return nil
	}
	contentType, _, _ := strings.Cut(x.header.Get("Content-Type"), ";")
	m := r.Content[contentType]
	if m == nil {
		return fmt.Errorf("content type %q is not documented", contentType)
	}
	if contentType != "application/json" || x.method == http.MethodHead {
		return nil
	}
	a, err := actionOf(op, x.request)
	if err != nil {
		return err
	}
	if codes := codesOf(op, x.status); codes != nil {
		var body apierror.Body
		if err := json.Unmarshal(x.response, &body); err != nil || !slices.Contains(codes, body.Code) || !a.has(body.Code) {
			return fmt.Errorf("status %d with code %q is not documented; the response is %s", x.status, body.Code, x.response)
		}
	} else if a != nil && x.status == http.StatusOK { // 202 is the same for all actions
		_, err := validate(c.doc.Components.Schemas[a.Response], x.response)
		return err
	}
	_, err = validate(m.Schema, x.response)
	return err
}

// documentedCode is an error code in the description of a response. Only the default response has
// statuses.
var documentedCode = regexp.MustCompile("(?m)^- `([a-z_]+)`(?: \\((\\d+)\\))?: ")

// codesOf returns the documented error codes of a status; nil if the response is not an error.
func codesOf(op *openapi3.Operation, status int) []string {
	var codes []string
	for _, m := range documentedCode.FindAllStringSubmatch(*responseOf(op, status).Description, -1) {
		if m[2] == "" || m[2] == strconv.Itoa(status) {
			codes = append(codes, m[1])
		}
	}
	if codes == nil && op.Responses.Status(status) == nil {
		return []string{} // this status is not documented
	}
	return codes
}

// documentedAction is a member of x-actions.
type documentedAction struct {
	Response string   // name of a schema
	Codes    []string // that not every action has
	others   []string // codes that only other actions have
}

// has reports whether an action can return an error code of its operation.
func (a *documentedAction) has(code string) bool { return a == nil || !slices.Contains(a.others, code) }

// actionsOf returns the x-actions of an operation by name.
func actionsOf(op *openapi3.Operation) (map[string]*documentedAction, error) {
	all := map[string]*documentedAction{}
	text, err := json.Marshal(op.Extensions["x-actions"])
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("x-actions: %w", err)
	}
	for _, a := range all {
		for _, other := range all {
			for _, code := range other.Codes {
				if !slices.Contains(a.Codes, code) {
					a.others = append(a.others, code)
				}
			}
		}
	}
	return all, nil
}

// actionOf returns the documentation of the action of a request; nil if it has none.
func actionOf(op *openapi3.Operation, request []byte) (*documentedAction, error) {
	known, err := actionsOf(op)
	if err != nil {
		return nil, err
	}
	var in wire.ActionRequest
	if json.Unmarshal(request, &in) != nil {
		return nil, nil // the node rejected it
	}
	return known[in.Action], nil
}

// checkParameters checks the parameters of a request that succeeded.
func checkParameters(op *openapi3.Operation, path map[string]string, query url.Values) error {
	for name, value := range path {
		p := op.Parameters.GetByInAndName("path", name)
		if p == nil {
			return fmt.Errorf("path parameter %s is not documented", name)
		}
		if err := p.Schema.Value.VisitJSON(value); err != nil {
			return fmt.Errorf("path parameter %s: %w", name, err)
		}
	}
	takesSome := slices.ContainsFunc(op.Parameters, func(p *openapi3.ParameterRef) bool { return p.Value.In == "query" })
	for name, values := range query {
		if !takesSome {
			continue // the node ignores them
		}
		p := op.Parameters.GetByInAndName("query", name)
		if p == nil {
			return fmt.Errorf("query parameter %s is not documented", name)
		}
		var value any = values[0]
		if p.Schema.Value.Type.Is("integer") {
			n, err := strconv.ParseFloat(values[0], 64)
			if err != nil {
				return fmt.Errorf("query parameter %s: %w", name, err)
			}
			value = n
		}
		if err := p.Schema.Value.VisitJSON(value); err != nil {
			return fmt.Errorf("query parameter %s: %w", name, err)
		}
	}
	return nil
}

// checkRequest checks the body of a request that succeeded.
func checkRequest(op *openapi3.Operation, body []byte) error {
	if op.RequestBody == nil {
		return nil // the node ignores it
	}
	if len(bytes.TrimSpace(body)) == 0 && !op.RequestBody.Value.Required {
		return nil
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return fmt.Errorf("JSON %s: %w", body, err)
	}
	body, err := json.Marshal(withoutNulls(value))
	if err == nil {
		_, err = validate(op.RequestBody.Value.Content["application/json"].Schema, body)
	}
	return err
}

// withoutNulls removes the fields of a request that count as absent.
func withoutNulls(value any) any {
	switch v := value.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(_ string, inner any) bool { return withoutNulls(inner) == nil })
	case []any:
		for _, inner := range v {
			withoutNulls(inner)
		}
	}
	return value
}

func validate(s *openapi3.SchemaRef, body []byte) (any, error) {
	if s == nil {
		return nil, errors.New("there is no schema")
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return nil, fmt.Errorf("JSON %s: %w", body, err)
	}
	if err := s.Value.VisitJSON(value, openapi3.EnableFormatValidation()); err != nil {
		reason, _, _ := strings.Cut(err.Error(), "\nSchema:") // which follows at length
		return value, fmt.Errorf("%s: %s", body, reason)
	}
	return value, nil
}
