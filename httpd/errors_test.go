package httpd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

var errNoLeader = &errcode.Error{Code: cluster.CodeNoLeader, Detail: "no leader", RetryAfter: 1500 * time.Millisecond}

const testSend = `{"Action":"SendMessage","MessageBody":"x"}`

// The node rejects a command with every code of the state machine.
func TestStatusOfEveryCode(t *testing.T) {
	a := newAPI(t)
	a.undocumented = true // a real node does not return every error for every request
	for code, status := range map[string]int{
		errcode.Invalid: 400, errcode.Unauthenticated: 401, errcode.Forbidden: 403, errcode.UserExists: 409, errcode.UserNotFound: 404,
		errcode.UserChanged: 401, errcode.LastAdmin: 409, errcode.RefreshInvalid: 401, errcode.RefreshReused: 401,
		errcode.QueueExists: 409, errcode.QueueNotFound: 404, errcode.QueueFull: 429, errcode.MessageNotFound: 404,
		errcode.ReceiptSuperseded: 404, errcode.TooManyQueues: 409, errcode.APIKeyNotFound: 404, errcode.JoinTokenNotFound: 404,
		errcode.MessageNotLeased: 409,
	} {
		a.node.reject = &fsmpb.Error{Code: code}
		r := a.expectError(a.do("POST", "/v1/queue/q", testSend), status, (&errcode.Error{Code: code}).PublicCode())
		if r.text("outcome") != "not_applied" {
			t.Errorf("%s: %s", code, r.body)
		}
		if (r.header.Get("Retry-After") != "") != (status == 429) || (r.header.Get("Www-Authenticate") != "") != (status == 401) {
			t.Errorf("%s: header %v", code, r.header)
		}
	}
}

func TestErrorTextsContainTheValues(t *testing.T) {
	for code := range apierror.Explanations {
		e := &errcode.Error{Code: code, Count: 7, Limit: 5, Names: []string{"n1", "n2", "n3"}, Cause: errors.New("why")}
		if _, _, text := apierror.Explain(e); strings.ContainsAny(text, "{}") {
			t.Errorf("%s: %s", code, text)
		}
	}
	for want, e := range map[string]*errcode.Error{
		"The cluster has 7 users, and the limit is 5. Delete a user first.":                                 {Code: errcode.TooManyUsers, Count: 7, Limit: 5},
		"There is no member n9. The members are: n1, n2.":                                                   {Code: cluster.CodeNoSuchMember, Names: []string{"n9", "n1", "n2"}},
		"No leader accepted the request (why). Retry later, or add ?consistency=stale to read without one.": {Code: cluster.CodeNoLeaderToRead, Cause: errors.New("why")},
		"Without n3, the cluster needs 2 voters, and only 1 would be up. Start these first: n2.":            {Code: cluster.CodeVotersDown, Names: []string{"n3", "n2"}, Count: 1, Limit: 2},
	} {
		if _, _, text := apierror.Explain(e); text != want {
			t.Errorf("got  %s\nwant %s", text, want)
		}
	}
}

// If the cluster fails, the response has status 503 and an outcome.
func TestNodeErrors(t *testing.T) {
	a := newAPI(t)
	a.undocumented = true // a real node does not return every error for every request
	for _, c := range []struct {
		name    string
		err     error
		status  int
		code    string
		outcome string
		retry   string
	}{
		{"no leader", errNoLeader, 503, "no_leader", "not_applied", "2"},
		{"overloaded", &errcode.Error{Code: "overloaded"}, 503, "overloaded", "not_applied", "1"},
		{"timeout", &errcode.Error{Code: "timeout", Unknown: true}, 503, "timeout", "unknown", "1"},
		{"deadline", context.DeadlineExceeded, 503, "timeout", "unknown", "1"},
		{"disk low", &errcode.Error{Code: "disk_low", RetryAfter: 10 * time.Second}, 507, "disk_low", "not_applied", "10"},
		{"disk low, until when is not said", &errcode.Error{Code: "disk_low"}, 507, "disk_low", "not_applied", "1"},
		{"limit", &errcode.Error{Code: errcode.TooManyLongPolls}, 409, "limit_reached", "not_applied", ""},
		{"unknown code", &errcode.Error{Code: "whatever", Detail: "secret", Unknown: true}, 500, "internal", "unknown", ""},
		{"fault", errors.New("secret"), 500, "internal", "unknown", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a.node.err = c.err
			for _, body := range []string{testSend, `{"Action":"ReceiveMessage"}`} {
				r := a.expectError(a.do("POST", "/v1/queue/q", body), c.status, c.code)
				if r.text("outcome") != c.outcome || r.header.Get("Retry-After") != c.retry || strings.Contains(r.body, "secret") {
					t.Errorf("%s: %v %s", body, r.header, r.body)
				}
			}
			read := a.expectError(a.do("GET", "/v1/queues", ""), c.status, c.code)
			if _, ok := read.fields["outcome"]; ok {
				t.Errorf("a read has an outcome: %s", read.body)
			}
			login := a.expectError(a.do("POST", "/v1/auth/login", `{"username":"ada","password":"12345678"}`), c.status, c.code)
			if login.text("outcome") != "not_applied" {
				t.Errorf("a failed read before a write: %s", login.body)
			}
		})
	}
}

func TestWrongMethodAndUnknownPath(t *testing.T) {
	a := newAPI(t)
	a.token = ""
	for _, c := range []struct{ method, path, allow string }{
		{"GET", "/v1/auth/login", "POST"},
		{"PUT", "/v1/queues", "POST, GET, HEAD"},
		{"PUT", "/v1/queues/q", "GET, HEAD, PATCH, DELETE"},
		{"POST", "/livez", "GET, HEAD"},
	} {
		r := a.expectError(a.do(c.method, c.path, ""), 405, apierror.CodeMethodNotAllowed)
		if got := r.header.Get("Allow"); got != c.allow {
			t.Errorf("%s %s: Allow %q, want %q", c.method, c.path, got, c.allow)
		}
	}
	for _, path := range []string{"/", "/v1", "/v1/", "/v1/queues/", "/v1/queue/", "/v1/queue/a/b", "/queues", "/v1//queues", "/V1/queues"} {
		a.expectError(a.do("POST", path, ""), 404, apierror.CodeNotFound)
	}
}

func TestBodyLimits(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.expectError(a.do("POST", "/v1/queue/q", strings.Repeat(" ", wire.MaxBodyBytes+1)), 413, apierror.CodeBodyTooLarge)
	chunked := httptest.NewRequest("POST", "/v1/queue/q", io.MultiReader(strings.NewReader(strings.Repeat(" ", wire.MaxBodyBytes+1))))
	chunked.ContentLength = -1
	chunked.Header.Set("Authorization", "Bearer "+a.token)
	a.expectError(a.send(chunked), 413, apierror.CodeBodyTooLarge)

	fits := `{"Action":"SendMessage","MessageBody":"` + strings.Repeat(`\u0041`, limits.MaxMessageBytes) + `"}`
	a.must("POST", "/v1/queue/q", fits)
	long := `{"Action":"SendMessage","MessageBody":"` + strings.Repeat("A", limits.MaxMessageBytes) + `","MessageAttributes":{"a":""}}`
	a.expectError(a.do("POST", "/v1/queue/q", long), 400, errcode.MessageTooLong)
	half := strings.Repeat("A", limits.MaxMessageBytes/2+1)
	batch := `{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"` + half + `"},{"Id":"2","MessageBody":"` + half + `"}]}`
	a.expectError(a.do("POST", "/v1/queue/q", batch), 400, errcode.MessageTooLong)

	packed := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(testSend))
	packed.Header.Set("Content-Encoding", "gzip")
	packed.Header.Set("Authorization", "Bearer "+a.token)
	a.expectError(a.send(packed), 415, apierror.CodeUnsupportedEncoding)
	broken := httptest.NewRequest("POST", "/v1/queue/q", io.MultiReader(strings.NewReader("{"), brokenReader{}))
	broken.Header.Set("Authorization", "Bearer "+a.token)
	a.expectError(a.send(broken), 400, apierror.CodeBodyUnreadable)
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// Responses can contain tokens, keys and messages, and reads must be current.
func TestResponsesAreNotCached(t *testing.T) {
	a := newStateAPI(t)
	bodies := map[string]string{"/v1/auth/register": bobsCredentials, "/v1/auth/login": bobsCredentials, "/v1/auth/api-keys": `{"name":"ci"}`}
	succeeded := 0
	for _, rt := range routes(new(Server)) {
		path := strings.NewReplacer(":name", "nobody", ":id", "1", ":prefix", "q").Replace(rt.path)
		for _, credential := range []string{a.token, ""} {
			a.as(credential, func() {
				r := a.do(rt.method, path, bodies[rt.path])
				want := ""
				if strings.HasPrefix(rt.path, "/v1/") {
					want = "no-store"
				}
				if got := r.header.Get("Cache-Control"); got != want {
					t.Errorf("%s %s: %d with Cache-Control %q, want %q", rt.method, path, r.status, got, want)
				}
				if r.status < 300 && bodies[rt.path] != "" {
					succeeded++
				}
			})
		}
	}
	if succeeded < 4 {
		t.Errorf("only %d responses with secrets or names", succeeded)
	}
	a.node.err = errNoLeader
	if r := a.expectError(a.do("GET", "/v1/queues", ""), 503, "no_leader"); r.header.Get("Cache-Control") != "no-store" {
		t.Errorf("without a leader: %v", r.header)
	}
}

func TestPanicIsAnInternalError(t *testing.T) {
	var log bytes.Buffer
	table := []route{{http.MethodPost, "/boom", public, write, 200, func(context.Context, *api.Request) (any, error) { panic("secret") }}}
	a := newAPIWith(t, func(*Server) []route { return table })
	setLogger(a.server, hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error}))
	r := a.expectError(a.do("POST", "/boom", ""), 500, auth.CodeInternal)
	if r.text("outcome") != "unknown" || strings.Contains(r.body, "secret") {
		t.Errorf("response %s", r.body)
	}
	if !strings.Contains(log.String(), "panic: secret") || !strings.Contains(log.String(), r.text("request_id")) {
		t.Errorf("log %s", log.String())
	}
}

func TestRequestID(t *testing.T) {
	a := newAPI(t)
	for given, kept := range map[string]bool{"": false, "abc-1_2.3": true, "with space": false, "a\"b": false,
		strings.Repeat("x", 128): true, strings.Repeat("x", 129): false} {
		r := httptest.NewRequest("GET", "/livez", nil)
		r.Header.Set("X-Request-Id", given)
		got := a.send(r).header.Get("X-Request-Id")
		if (got == given) != kept || got == "" {
			t.Errorf("X-Request-Id %q became %q", given, got)
		}
	}
}
