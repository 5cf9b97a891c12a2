package httpd

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// markdownBlock is a code block of docs/api.md.
type markdownBlock struct{ language, text string }

func blocksOf(text string) []markdownBlock {
	var blocks []markdownBlock
	for _, m := range regexp.MustCompile("(?s)```(\\w*)\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, markdownBlock{m[1], m[2]})
	}
	return blocks
}

// curlRequest returns the request of a curl command.
func curlRequest(command string) (x exchange, ok bool) {
	command = strings.ReplaceAll(command, "\\\n", " ")
	at := regexp.MustCompile(`http://127\.0\.0\.1:9080(/[^\s"')]*)`).FindStringSubmatch(command)
	if !strings.HasPrefix(command, "curl ") || at == nil {
		return x, false
	}
	x = exchange{method: http.MethodGet, path: at[1], header: http.Header{}}
	if body := regexp.MustCompile(`(?s) -d '(.*?)'`).FindStringSubmatch(command); body != nil {
		x.method, x.request = http.MethodPost, []byte(body[1])
	}
	if m := regexp.MustCompile(` -X (\w+)`).FindStringSubmatch(command); m != nil {
		x.method = m[1]
	}
	return x, true
}

// TestExamplesOfTheMarkdown compares the curl commands of docs/api.md and sdk/steps-over-http.md, and the responses below them,
// with openapi.yaml. An example can leave out its response if an earlier
// example has shown one of the same schema.
func TestExamplesOfTheMarkdown(t *testing.T) {
	c := documentOf(t)
	shown := map[string]bool{}
	responses := map[*openapi3.Schema][]byte{}
	blocks := blocksOf(readDocs(t, "api.md") + readDocs(t, "../sdk/steps-over-http.md"))
	for i, b := range blocks {
		x, ok := curlRequest(b.text)
		if b.language != "sh" || !ok {
			continue
		}
		op, _, _ := c.find(x.method, strings.Split(x.path, "?")[0])
		if op == nil {
			t.Errorf("not in the document:\n%s", b.text)
			continue
		}
		var in wire.ActionRequest
		if json.Unmarshal(x.request, &in) == nil {
			shown[in.Action] = true
		}
		for status := range op.Responses.Map() {
			if strings.HasPrefix(status, "2") && status != "202" || status == "101" {
				x.status, _ = strconv.Atoi(status)
			}
		}
		r := op.Responses.Value(strconv.Itoa(x.status)).Value
		for contentType := range r.Content {
			x.header.Set("Content-Type", contentType)
		}
		var schema *openapi3.Schema
		if media := r.Content["application/json"]; media != nil {
			schema = media.Schema.Value
		}
		if next := i + 1; len(r.Content) > 0 && next < len(blocks) && blocks[next].language == "json" {
			x.response = []byte(blocks[next].text)
			if in.Action == "" { // all actions share one schema
				responses[schema] = x.response
			}
			if strings.Contains(blocks[next].text, "TaskId") {
				x.status = http.StatusAccepted
			}
		} else if schema != nil {
			if x.response = responses[schema]; x.response == nil {
				x.response = []byte("{}") // which only a document without fields lets pass
			}
		}
		if err := c.check(x); err != nil {
			t.Errorf("%v in\n%s", err, b.text)
		}
	}
	if !shown["SendMessage"] || !shown["ReceiveMessage"] || !shown["DeleteMessage"] {
		t.Errorf("docs/api.md does not show the life of a message, but only %v", shown)
	}
}

// examplesOfTheDocument returns the examples of openapi.yaml as JSON. Every request and
// successful response with fields must have one, and so must every action.
func examplesOfTheDocument(t *testing.T) string {
	t.Helper()
	var all []any
	add := func(name string, media *openapi3.MediaType) {
		if media == nil {
			return
		}
		all = append(all, media.Example, media.Examples)
		if media.Examples["SendMessage"] != nil {
			for _, act := range actions(new(Server)) {
				if media.Examples[act.name] == nil {
					t.Errorf("%s has no example of %s", name, act.name)
				}
			}
		} else if s := media.Schema.Value; media.Example == nil && len(s.Properties)+len(s.OneOf) > 0 {
			t.Errorf("%s has no example", name)
		}
	}
	for _, item := range documentOf(t).doc.Paths.Map() {
		for _, op := range item.Operations() {
			if op.RequestBody != nil {
				add("the request of "+op.OperationID, op.RequestBody.Value.Content["application/json"])
			}
			for status, r := range op.Responses.Map() {
				if strings.HasPrefix(status, "2") {
					add("the response of "+op.OperationID, r.Value.Content["application/json"])
				}
			}
		}
	}
	text, err := json.Marshal(all)
	noError(t, err)
	return string(text)
}

// TestDocumentExplainsEveryOperation checks that openapi.yaml has words for every operation and action, and
// docs/errors.md for every field of an error.
func TestDocumentExplainsEveryOperation(t *testing.T) {
	c := documentOf(t)
	for path, item := range c.doc.Paths.Map() {
		for method, op := range item.Operations() {
			if op.Summary == "" {
				t.Errorf("openapi.yaml has no summary of `%s %s`", method, path)
			}
		}
	}
	for _, act := range actions(new(Server)) {
		if !mentions(c.doc.Paths.Value(metrics.PatternOf(messagePath)).Post.Description, act.name) {
			t.Errorf("openapi.yaml does not explain the action %s", act.name)
		}
	}
	for field := range c.doc.Components.Schemas["Error"].Value.Properties {
		if !mentions(readDocs(t, "errors.md"), field) {
			t.Errorf("docs/errors.md does not have the field %s", field)
		}
	}
}

// TestEveryFieldIsExplained checks that each parameter has a description in openapi.yaml. A field
// can instead appear in an example.
func TestEveryFieldIsExplained(t *testing.T) {
	c, text := documentOf(t), examplesOfTheDocument(t)
	for _, item := range c.doc.Paths.Map() {
		for _, op := range item.Operations() {
			for _, p := range op.Parameters {
				if p.Value.Description == "" {
					t.Errorf("the parameter %s of %s has no description", p.Value.Name, op.OperationID)
				}
			}
		}
	}
	for name, s := range c.doc.Components.Schemas {
		for field, p := range s.Value.Properties {
			if p.Value.Description == "" && !mentions(text, field) {
				t.Errorf("the field %s of %s has neither a description nor an example", field, name)
			}
		}
	}
}

func mentions(text, name string) bool {
	return strings.Contains(text, `"`+name+`"`) || strings.Contains(text, "`"+name+"`")
}

// TestAnchorsOfTheMarkdown checks the links of docs/api.md to its own headings.
func TestAnchorsOfTheMarkdown(t *testing.T) {
	text := readDocs(t, "api.md")
	headings := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(text, -1) {
		headings[strings.ToLower(strings.ReplaceAll(m[1], " ", "-"))] = true
	}
	for _, m := range regexp.MustCompile(`\]\(#([^)]+)\)`).FindAllStringSubmatch(text, -1) {
		if !headings[m[1]] {
			t.Errorf("no heading for #%s", m[1])
		}
	}
}
