package admin

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// fakeNode answers every request with what the test says, and counts the requests.
type fakeNode struct {
	*httptest.Server
	requests atomic.Int64
}

func newFakeNode(t *testing.T, answer http.HandlerFunc) *fakeNode {
	n := &fakeNode{}
	n.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.requests.Add(1)
		answer(w, r)
	}))
	t.Cleanup(n.Close)
	return n
}

// says returns a handler that gives the same answer to everything.
func says(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body) // a client that has gone is its own problem
	}
}

func newTestClient(t *testing.T, urls ...string) *Client {
	t.Helper()
	return connect(t, client.Config{URLs: urls, Ordered: true, Token: "token"})
}

func connect(t *testing.T, config client.Config) *Client {
	t.Helper()
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return New(c)
}

// TestRequestsOfCalls compares method, path, Authorization and body of each call.
func TestRequestsOfCalls(t *testing.T) {
	day := 24 * time.Hour
	tests := []struct {
		name   string
		answer string
		do     func(*Client) error
		want   string
	}{
		{"change password", `{"username":"ada"}`, func(c *Client) error { return c.ChangePassword(t.Context(), "ada", "old", "new") },
			`POST /v1/auth/change-password  {"username":"ada","old_password":"old","new_password":"new"}`},
		{"reset password", `{"username":"ada"}`, func(c *Client) error { return c.ResetPassword(t.Context(), "ada", "new") },
			`POST /v1/auth/reset-password Bearer token {"username":"ada","new_password":"new"}`},
		{"reset password locally", `{"username":"ada"}`, func(c *Client) error { return c.ResetPasswordLocally(t.Context(), "s", "ada", "new") },
			`POST /v1/auth/reset-password Local s {"username":"ada","new_password":"new"}`},
		{"delete user", `{"message":"ok"}`, func(c *Client) error { return c.DeleteUser(t.Context(), "ada", "p") },
			`POST /v1/auth/delete  {"username":"ada","password":"p"}`},
		{"remove user", ``, func(c *Client) error { return c.RemoveUser(t.Context(), "ada") }, `DELETE /v1/auth/users/ada Bearer token `},
		{"register with rights", `{"username":"ada"}`, func(c *Client) error { return c.Register(t.Context(), "ada", "p", "look *") },
			`POST /v1/auth/register Bearer token {"username":"ada","password":"p","can":["look *"]}`},
		{"caller", `{"username":"ada","can":["look *"],"admins":["mara"]}`, func(c *Client) error {
			me, err := c.Caller(t.Context())
			return mustBe(err, me.Username == "ada" && slices.Equal(me.Can, []string{"look *"}) && slices.Equal(me.Admins, []string{"mara"}))
		}, `GET /v1/auth/me Bearer token `},
		{"set rights", `{"username":"ada","can":["admin"]}`, func(c *Client) error { return c.SetRights(t.Context(), "ada", []string{"admin"}) },
			`PATCH /v1/auth/users/ada Bearer token {"can":["admin"]}`},
		{"create API key", `{"id":"7","name":"ci","key":"fqk_x","hint":"fqk_","created":"2026-01-02T03:04:05Z","expires":"2026-01-03T03:04:05Z","last_used":null}`,
			func(c *Client) error {
				k, err := c.CreateAPIKey(t.Context(), "ci", []string{"send jobs"}, 1)
				return mustBe(err, k.ID == "7" && k.Key == "fqk_x" && k.LastUsed == nil && k.Expires != nil && k.Expires.Equal(k.Created.Add(day)))
			}, `POST /v1/auth/api-keys Bearer token {"name":"ci","can":["send jobs"],"expires_in_days":1,"sqs":false}`},
		{"update API key", `{"id":"7","can":["look *"]}`, func(c *Client) error {
			k, err := c.UpdateAPIKey(t.Context(), "7", APIKeyUpdate{ExpiresInDays: new(0)})
			return mustBe(err, k.ID == "7" && slices.Equal(k.Can, []string{"look *"}))
		}, `PATCH /v1/auth/api-keys/7 Bearer token {"expires_in_days":0}`},
		{"audit", `{"records":[{"id":"8","time":"2026-01-02T03:04:05Z","by":"lena","action":"purge","target":"q","messages":9,"count":1}]}`,
			func(c *Client) error {
				for r, err := range c.Audit(t.Context(), AuditFilter{After: "7", By: "lena", Queue: "q"}) {
					return mustBe(err, r.ID == "8" && r.By == "lena" && r.Action == "purge" && r.Messages == 9 && r.Time.Year() == 2026)
				}
				return unexpected{}
			}, `GET /v1/audit?after=7&by=lena&limit=1000&queue=q Bearer token `},
		{"delete API key", ``, func(c *Client) error { return c.DeleteAPIKey(t.Context(), "7") }, `DELETE /v1/auth/api-keys/7 Bearer token `},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var got string
			n := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, err := io.ReadAll(r.Body)
				if err != nil {
					t.Error(err)
				}
				got = strings.Join([]string{r.Method, r.RequestURI, r.Header.Get("Authorization"), string(body)}, " ")
				says(200, cmp.Or(test.answer, "{}"))(w, r)
			}))
			defer n.Close()
			if err := test.do(newTestClient(t, n.URL)); err != nil {
				t.Error(err)
			}
			if got != test.want {
				t.Errorf("request\n%s, want\n%s", got, test.want)
			}
		})
	}
}

type unexpected struct{}

func (unexpected) Error() string { return "the answer was not read as it was written" }

func mustBe(err error, ok bool) error {
	if err == nil && !ok {
		return unexpected{}
	}
	return err
}

func TestListEndsAfterAnError(t *testing.T) {
	n := newFakeNode(t, says(403, `{"code":"forbidden","detail":"No.","request_id":"1"}`))
	rounds := 0
	for _, err := range newTestClient(t, n.URL).Users(t.Context()) {
		if rounds++; err == nil {
			t.Error("no error")
		}
	}
	if rounds != 1 {
		t.Errorf("%d rounds, want 1", rounds)
	}
}

func TestFailoverOnlyWithoutASecondEffect(t *testing.T) {
	refused := `{"detail":"no leader","code":"no_leader","outcome":"not_applied"}`
	unknown := `{"detail":"leader lost","code":"timeout","outcome":"unknown"}`
	transfer := func(to string) func(*Client) error {
		return func(c *Client) error { _, err := c.TransferLeadership(t.Context(), to); return err }
	}
	tests := []struct {
		name      string
		first     http.HandlerFunc
		do        func(*Client) error
		elsewhere bool // the second node is asked
		outcome   client.Outcome
	}{
		{"transfer to a member, outcome unknown", says(503, unknown), transfer("n2"), true, ""},
		{"transfer to anybody, outcome unknown", says(503, unknown), transfer(""), false, client.Unknown},
		{"transfer to anybody, nothing applied", says(503, refused), transfer(""), true, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			first := newFakeNode(t, test.first)
			second := newFakeNode(t, says(200, `{"leader":"n2"}`))
			err := test.do(newTestClient(t, first.URL, second.URL))
			if got := second.requests.Load() == 1; got != test.elsewhere {
				t.Errorf("second node asked: %t, want %t", got, test.elsewhere)
			}
			var e *client.Error
			if test.outcome == "" && err != nil || test.outcome != "" && (!errors.As(err, &e) || e.Outcome != test.outcome) {
				t.Errorf("error %v, want outcome %q", err, test.outcome)
			}
			if n := first.requests.Load(); n != 1 {
				t.Errorf("first node asked %d times, want once", n)
			}
		})
	}
}

// fakeAuth is a node at which users register and log in.
type fakeAuth struct {
	mu       sync.Mutex
	closed   bool     // who registers a user must say who asks
	requests []string // paths of /v1/auth, in their order
}

func (a *fakeAuth) answer(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	path := strings.TrimPrefix(r.URL.Path, "/v1/auth/")
	a.requests = append(a.requests, path)
	switch {
	case path == "login":
		says(200, `{"access_token":"access","refresh_token":"refresh"}`)(w, r)
	case a.closed && r.Header.Get("Authorization") == "":
		says(403, `{"code":"registration_closed","outcome":"not_applied"}`)(w, r)
	default:
		says(200, `{"username":"ada"}`)(w, r)
	}
}

// startFakeAuth returns the fake and a client of it.
func startFakeAuth(t *testing.T, config client.Config, closed bool) (*fakeAuth, *Client) {
	a := &fakeAuth{closed: closed}
	config.URLs = []string{newFakeNode(t, a.answer).URL}
	return a, connect(t, config)
}

func TestRegisterUsesCredentialsOnlyIfNecessary(t *testing.T) {
	admin := client.Config{Username: "admin", Password: "secret password"}
	for _, test := range []struct {
		name   string
		closed bool
		config client.Config
		want   []string
		fails  bool
	}{
		{"open", false, client.Config{}, []string{"register"}, false},
		{"open, as the user to be", false, admin, []string{"register"}, false},
		{"closed", true, client.Config{}, []string{"register"}, true},
		{"closed, as an admin", true, admin, []string{"register", "login", "register"}, false},
	} {
		a, c := startFakeAuth(t, test.config, test.closed)
		if err := c.Register(t.Context(), "ada", "secret password"); (err != nil) != test.fails || !slices.Equal(a.requests, test.want) {
			t.Errorf("%s: %v, requests %v, want %v", test.name, err, a.requests, test.want)
		}
	}
}
