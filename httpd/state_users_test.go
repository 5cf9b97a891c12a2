package httpd

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// as runs do with another access token or API key.
func (a *testAPI) as(credential string, do func()) {
	usual := a.token
	a.token = credential
	defer func() { a.token = usual }()
	do()
}

// user creates a user without hashing a password and returns an access token. The default is the right to manage all queues.
func (a *testAPI) user(name string, rights ...string) (token string) {
	a.t.Helper()
	if len(rights) == 0 {
		rights = []string{"manage *"}
	}
	register := &fsmpb.RegisterUser{Name: name, Can: a.rights(rights)}
	return a.tokenFor(a.propose(&fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: register}}).GetUser())
}

func TestUsersAreListedAndGetRights(t *testing.T) {
	a := newStateAPI(t)
	a.user("ada+x/y")
	bob := a.user("bob", "look *", "manage orders-*")
	const list = `{"users":[{"username":"ada+x/y","can":["manage *"],"created":"2027-01-15T08:00:00Z","version":"46fce153af8c1187"},` +
		`{"username":"admin","can":["admin"],"created":"2027-01-15T08:00:00Z","version":"3be97a274c25031b"},` +
		`{"username":"bob","can":["look *","manage orders-*"],"created":"2027-01-15T08:00:00Z","version":"f4f12c05607cdce3"}]}`
	a.expect("GET", "/v1/auth/users", "", 200, list)

	for _, path := range []string{"/v1/auth/users/ada+x%2Fy", "/v1/auth/users/ada%2Bx%2Fy"} {
		a.expect("PATCH", path, `{"can":["admin"]}`, 200, `{"username":"ada+x/y","can":["admin"]}`)
	}
	a.expect("PATCH", "/v1/auth/users/ada+x%2Fy", `{"can":[]}`, 200, `{"username":"ada+x/y","can":[]}`)
	for _, r := range []reply{a.do("PATCH", "/v1/auth/users/admin", `{"can":["manage *"]}`), a.do("DELETE", "/v1/auth/users/admin", "")} {
		if a.expectError(r, 409, errcode.LastAdmin); !strings.Contains(r.text("detail"), "Give another user the right admin first") {
			t.Errorf("last admin: %s", r.body)
		}
	}
	for _, name := range []string{"carol", "%ff", "%00", "%E2%80%AE", strings.Repeat("a", 200), "a%20"} {
		a.expectError(a.do("PATCH", "/v1/auth/users/"+name, `{"can":[]}`), 404, errcode.UserNotFound)
		a.expectError(a.do("DELETE", "/v1/auth/users/"+name, ""), 404, errcode.UserNotFound)
	}
	for body, want := range map[string]string{
		`{}`: "can must be given", `{"can":null}`: "can must be given", `{"can":["root"]}`: "can must be an array of rights",
		`{"can":["send"]}`: "can must be an array of rights", `{"can":[],"role":"admin"}`: "role is not a field", `{"can":[],"name":"x"}`: "Allowed fields: can",
	} {
		if r := a.expectError(a.do("PATCH", "/v1/auth/users/bob", body), 400, errcode.Invalid); !strings.Contains(r.text("detail"), want) {
			t.Errorf("%s: %s", body, r.body)
		}
	}
	a.must("PATCH", "/v1/auth/users/bob", `{"can":["admin"]}`)
	a.as(bob, func() { a.must("GET", "/v1/auth/users", "") }) // the current rights apply, also with an old token
}

func TestCallersSeeTheirRights(t *testing.T) {
	a := newStateAPI(t)
	a.as(a.user("bob", "look *"), func() {
		a.expect("GET", "/v1/auth/me", "", 200, `{"username":"bob","can":["look *"],"admins":["admin"]}`)
	})
	a.as(a.keyWith("send q"), func() {
		a.expect("GET", "/v1/auth/me", "", 200, `{"api_key":"k","api_key_id":"3","can":["send q"]}`)
	})
}

// TestErrorsNameTheMissingRight: the response must not tell whether the queue exists.
func TestErrorsNameTheMissingRight(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.as(a.user("bob", "look *"), func() {
		q := a.expectError(a.do("POST", "/v1/queue/q", testSend), 403, errcode.Forbidden).text("detail")
		missing := a.expectError(a.do("POST", "/v1/queue/p", testSend), 403, errcode.Forbidden).text("detail")
		if !strings.Contains(q, `"send q"`) || strings.ReplaceAll(q, "send q", "send p") != missing {
			t.Errorf("%q and %q", q, missing)
		}
	})
}

func TestLogoutRevokesTheLogin(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/auth/register", bobsCredentials)
	a.token = ""
	first, second := a.login(), a.login()
	out := func(token string) reply { return a.do("POST", "/v1/auth/logout", `{"refresh_token":"`+token+`"}`) }
	a.expect("POST", "/v1/auth/logout", `{"refresh_token":"`+first.text("refresh_token")+`"}`, 200, `{"message":"Logged out successfully"}`)
	if r := out(first.text("refresh_token")); r.status != 200 {
		t.Errorf("a second time: %s", r.body)
	}
	a.expectError(a.do("POST", "/v1/auth/refresh", `{"refresh_token":"`+first.text("refresh_token")+`"}`), 401, errcode.RefreshInvalid)
	a.as(first.text("access_token"), func() {
		a.expectError(a.do("GET", "/v1/queues", ""), 401, errcode.Unauthenticated)
		a.expectError(a.do("GET", "/v1/cluster", ""), 401, errcode.Unauthenticated)
		a.expectError(a.do("POST", "/v1/queues", `{"name":"q"}`), 401, errcode.Unauthenticated)
	})
	a.as(second.text("access_token"), func() { a.must("GET", "/v1/queues", "") })

	a.expectError(out(second.text("access_token")), 401, errcode.RefreshInvalid)
	a.expectError(out("x.y.z"), 401, errcode.RefreshInvalid)
	a.expectError(out(""), 400, errcode.Invalid)
	a.node.advance(limits.RefreshTokenLife)
	if r := out(second.text("refresh_token")); r.status != 200 {
		t.Errorf("an expired token has nothing to end: %s", r.body)
	}
}

// The state forgets a logout when its last access token has expired by the cluster's clock. A node
// with a slow clock must not accept the token again.
func TestLogoutWithASlowClock(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/auth/register", bobsCredentials)
	a.token = ""
	tokens := a.login()
	access, refresh := tokens.text("access_token"), tokens.text("refresh_token")
	a.as(access, func() { a.must("GET", "/v1/queues", "") })
	a.must("POST", "/v1/auth/logout", `{"refresh_token":"`+refresh+`"}`)
	tick := &fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}}
	for _, ahead := range []time.Duration{limits.AccessTokenLife, limits.RefreshTokenLife} {
		a.node.advance(ahead)
		if _, err := a.server.node.(auth.Cluster).Propose(t.Context(), tick); err != nil {
			t.Fatal(err)
		}
		a.node.advance(-ahead)
		a.as(access, func() {
			a.expectError(a.do("GET", "/v1/queues", ""), 401, auth.CodeTokenExpired)
			a.expectError(a.do("GET", "/v1/cluster", ""), 401, auth.CodeTokenExpired)
			a.expectError(a.do("POST", "/v1/queues", `{"name":"q"}`), 401, auth.CodeTokenExpired)
		})
	}
	a.expectError(a.do("POST", "/v1/auth/refresh", `{"refresh_token":"`+refresh+`"}`), 401, errcode.RefreshInvalid)
}

func TestClosedRegistration(t *testing.T) {
	a := newStateAPI(t)
	a.server.registration = RegistrationClosed
	bob := a.user("bob")
	register := func(name string) reply {
		return a.do("POST", "/v1/auth/register", `{"username":"`+name+`","password":"12345678"}`)
	}
	a.as("", func() {
		if r := a.expectError(register("eve"), 403, apierror.CodeRegistrationClosed); !strings.Contains(r.text("detail"), "only admins") || r.text("outcome") != "not_applied" {
			t.Errorf("unauthenticated: %s", r.body)
		}
	})
	a.as(bob, func() { a.expectError(register("eve"), 403, apierror.CodeRegistrationClosed) })
	a.as("x.y.z", func() { a.expectError(register("eve"), 401, errcode.Unauthenticated) })
	a.expect("POST", "/v1/auth/register", `{"username":"eve","password":"12345678"}`, 200, `{"username":"eve"}`)
	a.expectError(register("eve"), 409, errcode.UserExists)

	a.expect("POST", "/v1/auth/register", `{"username":"fay","password":"12345678","can":["look *"]}`, 200, `{"username":"fay"}`)
	if r := a.must("GET", "/v1/auth/users", ""); !strings.Contains(r.body, `"eve","can":[]`) || !strings.Contains(r.body, `"fay","can":["look *"]`) {
		t.Errorf("the users are %s", r.body)
	}
}

func TestOpenRegistration(t *testing.T) {
	a := newStateAPI(t)
	a.as("x.y.z", func() { a.must("POST", "/v1/auth/register", `{"username":"eve","password":"12345678"}`) }) // the credential is not used
	if r := a.must("GET", "/v1/auth/users", ""); !strings.Contains(r.body, `"eve","can":["manage @registered"]`) {
		t.Errorf("the users are %s", r.body)
	}
	const chosen = `{"username":"fay","password":"12345678","can":["manage *"]}`
	a.as("", func() { a.expectError(a.do("POST", "/v1/auth/register", chosen), 401, errcode.Unauthenticated) })
	a.as(a.user("bob", "manage *"), func() { a.expectError(a.do("POST", "/v1/auth/register", chosen), 403, errcode.Forbidden) })
	a.must("POST", "/v1/auth/register", chosen)
}

// secretBox is a LocalSecret in memory.
type secretBox struct{ value string }

func (b *secretBox) Use(secret string) bool {
	if secret != b.value {
		return false
	}
	b.value += "'"
	return true
}

func TestResetPassword(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/auth/register", bobsCredentials)
	old := a.login()
	a.expect("POST", "/v1/auth/reset-password", `{"username":"bob","new_password":"better horse"}`, 200, `{"username":"bob"}`)
	a.as(old.text("access_token"), func() { a.expectError(a.do("GET", "/v1/queues", ""), 401, errcode.Unauthenticated) })
	a.expectError(a.do("POST", "/v1/auth/login", bobsCredentials), 401, auth.CodeInvalidCredentials)
	a.must("POST", "/v1/auth/login", `{"username":"bob","password":"better horse"}`)
	a.expectError(a.do("POST", "/v1/auth/reset-password", `{"username":"eve","new_password":"better horse"}`), 404, errcode.UserNotFound)
	a.expectError(a.do("POST", "/v1/auth/reset-password", `{"username":"\u202e","new_password":"better horse"}`), 404, errcode.UserNotFound)
	a.expectError(a.do("POST", "/v1/auth/reset-password", `{"username":"bob","new_password":"short"}`), 400, errcode.Invalid)
	a.expectError(a.do("POST", "/v1/auth/reset-password", `{"new_password":"better horse"}`), 400, errcode.Invalid)
}

func TestResetPasswordWithTheLocalSecret(t *testing.T) {
	box := &secretBox{"s"}
	a := newStateAPI(t)
	setAuth(a.server, auth.New(auth.Config{LocalSecret: box}, a.server.node.(testNode)))
	resetAt := func(host, secret, body, remote string, header ...string) reply {
		r := httptest.NewRequest("POST", "/v1/auth/reset-password", strings.NewReader(body))
		r.Header.Set("Authorization", "Local "+secret)
		r.RemoteAddr, r.Host = remote, host
		for _, h := range header {
			r.Header.Set(h, "for=192.0.2.9")
		}
		return a.send(r)
	}
	reset := func(secret, body, remote string, header ...string) reply {
		return resetAt("localhost:9080", secret, body, remote, header...)
	}
	const good, here = `{"username":"admin","new_password":"better horse"}`, "127.0.0.1:4"
	for _, proxy := range []string{"X-Forwarded-For", "Forwarded", "Via"} {
		a.expectError(reset("s", good, here, proxy), 403, errcode.Forbidden)
	}
	a.expectError(reset("s", good, "192.0.2.1:4"), 403, errcode.Forbidden)
	a.expectError(resetAt("rebound.example:9080", "s", good, here), 403, errcode.Forbidden)
	a.expectError(reset("wrong", good, here), 401, errcode.Unauthenticated)
	a.expectError(reset("", good, here), 401, errcode.Unauthenticated)
	a.expectError(reset("s", `{"username":"admin","new_password":"short"}`, here), 400, errcode.Invalid)
	if box.value != "s" {
		t.Fatal("a rejected request has used up the secret")
	}
	if r := reset("s", good, here); r.status != 200 || r.body != `{"username":"admin"}` {
		t.Errorf("reset: %d %s", r.status, r.body)
	}
	a.must("POST", "/v1/auth/login", `{"username":"admin","password":"better horse"}`)
	if r := a.expectError(reset("s", good, here), 401, errcode.Unauthenticated); !strings.Contains(r.text("detail"), "after each use") {
		t.Errorf("a used secret: %s", r.body)
	}
	if r := reset("s'", good, "[::1]:4"); r.status != 200 {
		t.Errorf("the next secret: %s", r.body)
	}

	without := newStateAPI(t)
	without.token = ""
	r := httptest.NewRequest("POST", "/v1/auth/reset-password", strings.NewReader(good))
	r.Header.Set("Authorization", "Local ")
	r.RemoteAddr, r.Host = here, "localhost"
	without.expectError(without.send(r), 401, errcode.Unauthenticated)
}
