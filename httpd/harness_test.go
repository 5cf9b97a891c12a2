package httpd

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// testAPI is a server with a fake node and a user.
type testAPI struct {
	t      testing.TB
	node   *fakeNode
	server *Server
	token  string

	// undocumented turns off the comparison with the API document, for tests with their own routes
	// or with errors that a real node never returns.
	undocumented bool
}

const testUser = "ada"

// testNode is the whole interface that a server needs of a node.
type testNode interface {
	Node
	auth.Cluster
}

// serverFor returns a server that serves other machines, too.
func serverFor(cfg Config, node testNode, table func(*Server) []route) *Server {
	cfg.PlainHTTP = cfg.Certificate == nil
	cfg.Auth = auth.New(auth.Config{}, node)
	return newServer(cfg, node, table)
}

// These functions replace a dependency in a server and in its handlers, but not in its streams.

func setNode(s *Server, n Node) {
	s.node, s.jobs.Node, s.queues.Node, s.cluster.Node = n, n, n, n
	s.schedules.Clock, s.access.Clock = n, n
}

func setAuth(s *Server, a *auth.Authenticator) { s.auth, s.jobs.Auth, s.access.Auth = a, a, a }

func setLogger(s *Server, l hclog.Logger) { s.logger, s.jobs.Logger, s.access.Logger = l, l, l }

func setResponses(s *Server, b *quota.ResponseBudget) { s.responses, s.jobs.Responses = b, b }

// use replaces the node of the server.
func (a *testAPI) use(node testNode) {
	setNode(a.server, node)
	setAuth(a.server, auth.New(auth.Config{}, node))
	a.server.streams.Node, a.server.streams.Auth = node, a.server.auth
}

// newAPI returns a server with the user ada.
func newAPI(t testing.TB) *testAPI {
	t.Helper()
	a := newAPIWith(t, routes)
	a.undocumented = false
	return a
}

func newAPIWith(t testing.TB, table func(*Server) []route) *testAPI {
	t.Helper()
	n := newFakeNode()
	a := &testAPI{t: t, node: n, server: serverFor(Config{}, n, table), undocumented: true}
	a.server.registration = RegistrationOpen
	n.users[testUser] = &fsmpb.User{Id: n.id(), Name: testUser, Version: 1}
	a.token = a.tokenFor(n.users[testUser])
	return a
}

func signingKeys(keys *fsmpb.Keys) []auth.Key {
	var out []auth.Key
	for _, k := range keys.SigningKeys {
		out = append(out, auth.Key{ID: k.Id, Secret: k.Secret})
	}
	return out
}

func (a *testAPI) tokenFor(u *fsmpb.User) string {
	a.t.Helper()
	keys := signingKeys(a.node.leader)
	c := auth.Claims{Name: u.Name, User: u.Id, Version: u.Version, Generation: 1}
	text, err := auth.SignAccess(keys[len(keys)-1], c, a.node.now.UnixMilli(), 15*60*1e9)
	if err != nil {
		a.t.Fatal(err)
	}
	return text
}

// reply is a received response.
type reply struct {
	status int
	header http.Header
	body   string         // without the final newline
	fields map[string]any // if the body is a JSON object
}

func (a *testAPI) do(method, path, body string) reply {
	a.t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if a.token != "" {
		r.Header.Set("Authorization", "Bearer "+a.token)
	}
	return a.send(r)
}

func (a *testAPI) send(r *http.Request) reply {
	a.t.Helper()
	w := httptest.NewRecorder()
	var sent bytes.Buffer
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.TeeReader(r.Body, &sent), r.Body}
	a.server.Handler().ServeHTTP(w, r)
	out := reply{status: w.Code, header: w.Header(), body: strings.TrimSuffix(w.Body.String(), "\n")}
	a.check(exchange{r.Method, r.URL.RequestURI(), sent.Bytes(), w.Code, w.Header(), w.Body.Bytes()})
	if w.Body.Len() == 0 || w.Header().Get("Content-Type") != "application/json" {
		return out
	}
	if err := json.Unmarshal(w.Body.Bytes(), &out.fields); err != nil {
		a.t.Errorf("%s %s: %v in %s", r.Method, r.URL, err, out.body)
	}
	return out
}

// check compares a request and its response with the API document.
func (a *testAPI) check(x exchange) {
	a.t.Helper()
	if a.undocumented {
		return
	}
	c, err := apiChecker()
	if err == nil {
		err = errors.Join(c.check(x), c.checkHeaders(x))
	}
	if err != nil {
		a.t.Errorf("against the API's document: %v", err)
	}
}

// must sends a request that has to succeed.
func (a *testAPI) must(method, path, body string) reply {
	a.t.Helper()
	r := a.do(method, path, body)
	if r.status >= 300 {
		a.t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
	}
	return r
}

// expect checks the status and the whole body of a response.
func (a *testAPI) expect(method, path, body string, status int, want string) {
	a.t.Helper()
	if r := a.do(method, path, body); r.status != status || r.body != want {
		a.t.Errorf("%s %s %s:\n got %d %s\nwant %d %s", method, path, decode.Clip(body), r.status, r.body, status, want)
	}
}

// expectError checks the status, the code and the format of an error.
func (a *testAPI) expectError(r reply, status int, code string) reply {
	a.t.Helper()
	if r.status != status || r.fields["code"] != code {
		a.t.Errorf("got %d %s, want %d %s", r.status, r.body, status, code)
	}
	detail, ok := r.fields["detail"].(string)
	if !ok || detail == "" {
		a.t.Errorf("no detail in %s", r.body)
	}
	if id := r.header.Get("X-Request-Id"); id == "" || r.fields["request_id"] != id {
		a.t.Errorf("request_id of %s is not %q", r.body, id)
	}
	return r
}

func (r reply) text(field string) string {
	s, _ := r.fields[field].(string)
	return s
}
