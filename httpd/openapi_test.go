package httpd

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
)

func documentOf(t *testing.T) *checker {
	t.Helper()
	c, err := apiChecker()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestDocumentIsValid checks the document and its examples against the OpenAPI standard.
func TestDocumentIsValid(t *testing.T) {
	c := documentOf(t)
	if err := c.doc.Validate(t.Context(), openapi3.EnableExamplesValidation(), openapi3.EnableSchemaFormatValidation()); err != nil {
		t.Error(err)
	}
}

func TestDocumentIsServed(t *testing.T) {
	a := newAPI(t)
	a.token = ""
	first, second := a.must("GET", "/openapi.json", ""), a.must("GET", "/openapi.json", "")
	if first.text("openapi") != "3.0.3" || first.body != second.body {
		t.Errorf("the response is %.200s", first.body)
	}
}

func TestDocumentNamesNoRetiredSettingOrVersion(t *testing.T) {
	text := newAPI(t).must("GET", "/openapi.json", "").body
	retired := regexp.MustCompile("(?i)edition|[\"`]workflow[\"`]|level [0-9]|(version|before) 0\\.[0-9]")
	if found := retired.FindAllString(text, -1); found != nil {
		t.Errorf("the document has %q", found)
	}
}

// TestEveryRouteIsDocumented compares the operations of the document with both route tables.
func TestEveryRouteIsDocumented(t *testing.T) {
	c := documentOf(t)
	documented := 1 // the files of the page /docs are not
	for _, item := range c.doc.Paths.Map() {
		documented += len(item.Operations())
	}
	for _, rt := range routes(new(Server)) {
		if rt.path == "/docs/:file" {
			continue
		}
		op, _, _ := c.find(rt.method, metrics.PatternOf(rt.path))
		switch {
		case op == nil:
			t.Errorf("%s %s is not documented", rt.method, rt.path)
		case op.OperationID == "" || op.Summary == "" || op.Responses.Status(rt.success) == nil:
			t.Errorf("%s %s: operation %q, summary %q", rt.method, rt.path, op.OperationID, op.Summary)
		}
	}
	if documented != len(routes(new(Server))) {
		t.Errorf("%d operations of %d routes", documented, len(routes(new(Server))))
	}
	op, _, _ := c.find(http.MethodPost, "/v1/queue/q")
	documentedActions, err := actionsOf(op)
	if err != nil || len(documentedActions) != len(actions(new(Server))) {
		t.Errorf("%d actions of %d: %v", len(documentedActions), len(actions(new(Server))), err)
	}
	for _, act := range actions(new(Server)) {
		if known := documentedActions[act.name]; known == nil || c.doc.Components.Schemas[act.name] == nil {
			t.Errorf("%s is not documented", act.name)
		}
	}
}

// TestCheckerFinds changes a correct response in many ways. The checker must find each change.
func TestCheckerFinds(t *testing.T) {
	c := documentOf(t)
	good := exchange{method: "GET", path: "/v1/queues/q", status: 200, header: http.Header{"Content-Type": {"application/json"}}, response: []byte(
		`{"name":"q","message_count":0,"max_length":1,"visibility_timeout":30,"max_attempts":0,"retry_delay":1,"max_retry_delay":300,"dead_letter_queue":"",` +
			`"delay":0,"retention":0,"wait_time":0,"max_message_bytes":1024,"paused":false,"max_leased":1,"max_leased_per_group":0,"max_per_second":0,` +
			`"max_per_period":0,"max_per_period_per_group":0,"rate_period":60,"fresh_attempts":false,"topic":false,"topics":[],"labels":[],"delete_when_idle":0,"workflow":false,"edition":1,"limiter":false,"interruptible":false,"max_schedules":0,"on_dead":"","limited_by":"",` +
			`"fifo":false,"deduplication_window":0,"deduplicate_content":false,"deduplicate_per_group":false,"keep_finished":0,"max_finished":1,"tags":{},"sqs_attributes":{},"ready":0,"leased":0,"delayed":0,"dead":0,` +
			`"finished":0,"waiting":0,"oldest_message_age":0,"created":"2027-01-15T08:00:00Z","modified":"2027-01-15T08:00:00Z","bytes":0,"finished_bytes":0,"stalled":false,"held_back":0,"demand":0,"schedules":0}`)}
	if err := c.check(good); err != nil {
		t.Fatal(err)
	}
	rejection := `{"detail":"x","code":"CODE","request_id":"1","outcome":"not_applied"}`
	for name, wrong := range map[string]struct {
		change func(x *exchange)
		want   string
	}{
		"a field of the response": {func(x *exchange) { x.response = []byte(strings.Replace(string(x.response), `{`, `{"color":"red",`, 1)) }, "color"},
		"a missing field":         {func(x *exchange) { x.response = []byte(strings.Replace(string(x.response), `"ready":0,`, "", 1)) }, "ready"},
		"a type": {func(x *exchange) {
			x.response = []byte(strings.Replace(string(x.response), `"ready":0`, `"ready":"0"`, 1))
		}, "integer"},
		"a time": {func(x *exchange) {
			x.response = []byte(strings.Replace(string(x.response), `2027-01-15T08`, `yesterday`, 1))
		}, "date-time"},
		"a status": {func(x *exchange) { x.status = 418 }, "418"},
		"a status of an error": {func(x *exchange) {
			x.status, x.response = 409, []byte(strings.Replace(rejection, "CODE", "queue_exists", 1))
		}, "queue_exists"},
		"another status of a code": {func(x *exchange) {
			x.status, x.response = 500, []byte(strings.Replace(rejection, "CODE", "timeout", 1))
		}, "timeout"},
		"a code": {func(x *exchange) {
			x.status, x.response = 404, []byte(strings.Replace(rejection, "CODE", "user_not_found", 1))
		}, "user_not_found"},
		"a content type":           {func(x *exchange) { x.header = http.Header{"Content-Type": {"text/plain"}} }, "text/plain"},
		"a route":                  {func(x *exchange) { x.path = "/v1/secrets" }, "not documented"},
		"a method":                 {func(x *exchange) { x.method = "PUT" }, "not documented"},
		"a parameter":              {func(x *exchange) { x.path += "?color=red" }, "color"},
		"the value of a parameter": {func(x *exchange) { x.path += "?consistency=perhaps" }, "consistency"},
		"a body with a 204":        {func(x *exchange) { x.method, x.status = "DELETE", 204 }, "body"},
		"a field of a strict request": {func(x *exchange) {
			*x = actionExchange(`{"Action":"DeleteMessageBatch","Color":1,"Entries":[{"Id":"a","ReceiptHandle":"x"}]}`, `{"Successful":[],"Failed":[]}`)
		}, "Color"},
		"a value out of range": {func(x *exchange) {
			*x = actionExchange(`{"Action":"ReceiveMessage","MaxNumberOfMessages":1001}`, `{"Messages":[]}`)
		}, "MaxNumberOfMessages"},
		"the response to another Action": {func(x *exchange) {
			*x = actionExchange(`{"Action":"SendMessage","MessageBody":"x"}`, `{"message":"Message deleted successfully"}`)
		}, `"message" is unsupported`},
		"a code of another Action": {func(x *exchange) {
			*x = actionExchange(`{"Action":"ReceiveMessage"}`, strings.Replace(rejection, "CODE", "queue_full", 1))
			x.status = 429
		}, "queue_full"},
	} {
		t.Run(name, func(t *testing.T) {
			x := good
			wrong.change(&x)
			if err := c.check(x); err == nil || !strings.Contains(err.Error(), wrong.want) {
				t.Errorf("found %v, want something about %s", err, wrong.want)
			}
		})
	}
	tolerant := actionExchange(`{"Action":"SendMessage","MessageBody":"x","Color":1}`, `{"MessageId":"1","status":"sent"}`)
	if err := c.check(tolerant); err != nil {
		t.Errorf("a field that is ignored: %v", err)
	}
}

func actionExchange(request, response string) exchange {
	return exchange{method: "POST", path: "/v1/queue/q", request: []byte(request), status: 200,
		header: http.Header{"Content-Type": {"application/json"}}, response: []byte(response)}
}

// TestHarnessChecks: if a handler returns an undocumented field, the test that calls it fails.
func TestHarnessChecks(t *testing.T) {
	withColor := func(s *Server) []route {
		table := routes(s)
		at := slices.IndexFunc(table, func(rt route) bool { return rt.path == "/livez" })
		table[at].handler = func(context.Context, *api.Request) (any, error) {
			return map[string]string{"status": "alive", "color": "red"}, nil
		}
		return table
	}
	failed := &failing{TB: t}
	a := newAPIWith(t, withColor)
	a.t, a.undocumented = failed, false
	a.do("GET", "/livez", "")
	if !failed.failed {
		t.Error("the harness accepted an undocumented field")
	}
}

// failing records the failure of a test instead of reporting it.
type failing struct {
	testing.TB
	failed bool
}

func (f *failing) Helper()               {}
func (f *failing) Errorf(string, ...any) { f.failed = true }

// TestStrictRequestsAreDocumentedAsStrict sends a field that does not exist to every operation with
// a body.
func TestStrictRequestsAreDocumentedAsStrict(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true
	for name, r := range documentedRequests(t) {
		body := `{"no_such_field":1}`
		if r.path == "/v1/queue/q" {
			body = `{"Action":"` + name + `","no_such_field":1}`
		}
		got := a.do(r.method, r.path, body)
		strict := r.schema.AdditionalProperties.Has != nil
		if refused := strings.Contains(got.body, "no_such_field is not a field"); refused != strict {
			t.Errorf("%s: documented as strict: %v; the response is %s", name, strict, got.body)
		}
	}
}

// TestParametersAreThoseOfTheHandlers sends an unknown parameter. The response then lists the known
// ones.
func TestParametersAreThoseOfTheHandlers(t *testing.T) {
	a := newStateAPI(t)
	c := documentOf(t)
	for _, rt := range routes(new(Server)) {
		op, _, _ := c.find(rt.method, metrics.PatternOf(rt.path))
		if op == nil || rt.path == "/metrics" { // which ignores other parameters
			continue
		}
		var documented []string
		for _, p := range op.Parameters {
			if p.Value.In == "query" {
				documented = append(documented, p.Value.Name)
			}
		}
		path := strings.NewReplacer(":name", "x", ":id", "1", ":prefix", "q").Replace(rt.path)
		a.followKeys() // one of the requests rotates them
		r := a.do(rt.method, path+"?no_such=1", "")
		_, list, ok := strings.Cut(strings.TrimSuffix(r.text("detail"), "."), "it has ")
		known := strings.Split(list, ", ")
		slices.Sort(known)
		slices.Sort(documented)
		if ok != (len(documented) > 0) || ok && !slices.Equal(known, documented) {
			t.Errorf("%s %s: documented %v, the response is %s", rt.method, rt.path, documented, r.body)
		}
	}
}

// TestExamplesOfTheFirstDocument checks that the examples of the original API are still valid.
func TestExamplesOfTheFirstDocument(t *testing.T) {
	text, err := os.ReadFile("testdata/api-v1.txt")
	if err != nil {
		t.Fatal(err)
	}
	c := documentOf(t)
	_, examples, _ := strings.Cut(string(text), "\n\n")
	lines := strings.Split(strings.TrimRight(examples, "\n"), "\n")
	n := 0
	for ; len(lines) >= 4; n++ {
		method, path, _ := strings.Cut(lines[0], " ")
		status, err := strconv.Atoi(lines[2])
		if err != nil {
			t.Fatalf("status of %s: %v", lines[0], err)
		}
		x := exchange{method: method, path: path, request: []byte(lines[1]), status: status,
			header: http.Header{"Content-Type": {"application/json"}}, response: []byte(lines[3])}
		if err := c.check(x); err != nil {
			t.Error(err)
		}
		lines = lines[min(5, len(lines)):]
	}
	if n != 12 {
		t.Errorf("%d examples", n)
	}
	for _, rejection := range []string{`{"detail": "Queue not found."}`, `{"detail": "Queue with the given name already exists."}`} {
		var body map[string]string
		known := []string{apierror.Explanations["queue_not_found"].Text, apierror.Explanations["queue_exists"].Text}
		if err := json.Unmarshal([]byte(rejection), &body); err != nil || !slices.Contains(known, body["detail"]) {
			t.Errorf("no error has the text %s: %v", rejection, err)
		}
	}
}
