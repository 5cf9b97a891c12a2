package httpd

import (
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
)

// from sends a request without a credential from another address, or through proxies.
func (a *testAPI) from(remote, path, body string, forwardedFor ...string) reply {
	a.t.Helper()
	r := httptest.NewRequest("POST", path, strings.NewReader(body))
	r.RemoteAddr = remote
	r.Header["X-Forwarded-For"] = forwardedFor
	return a.send(r)
}

const (
	attacker, bobsDesk = "203.0.113.9:4711", "192.0.2.7:4711"

	wrongLogin = `{"username":"bob","password":"wrong horse"}`
)

func TestWrongPasswordsAreLimited(t *testing.T) {
	t.Parallel()
	a := register(t)
	token := a.login().text("access_token")
	for _, guess := range []struct{ path, body string }{
		{"/v1/auth/login", wrongLogin},
		{"/v1/auth/login", `{"username":"bob","password":"short"}`},
		{"/v1/auth/delete", wrongLogin},
		{"/v1/auth/delete", wrongLogin},
		{"/v1/auth/change-password", `{"username":"bob","old_password":"wrong horse","new_password":"better horse"}`},
	} {
		a.expectError(a.from(attacker, guess.path, guess.body), 401, auth.CodeInvalidCredentials)
	}
	read := len(a.node.queries)
	for _, path := range []string{"/v1/auth/login", "/v1/auth/delete"} {
		for _, body := range []string{wrongLogin, bobsCredentials} {
			r := a.expectError(a.from(attacker, path, body), 429, auth.CodeTooManyAttempts)
			if r.header.Get("Retry-After") != "900" || !strings.Contains(r.text("detail"), "15m0s") {
				t.Errorf("%s: Retry-After %q, %s; want 900 seconds", path, r.header.Get("Retry-After"), r.body)
			}
		}
	}
	if len(a.node.queries) != read {
		t.Error("the node looked up a user whose password it does not check")
	}
	if r := a.from(bobsDesk, "/v1/auth/login", bobsCredentials); r.status != 200 {
		t.Errorf("a login from another address: %d %s", r.status, r.body)
	}
	a.as(token, func() { a.must("GET", "/v1/queues", "") })

	a.node.advance(auth.WrongPasswordMemory)
	if r := a.from(attacker, "/v1/auth/login", bobsCredentials); r.status != 200 {
		t.Errorf("a login after the time in Retry-After: %d %s", r.status, r.body)
	}
}

// The limit must not reveal which users exist.
func TestWrongPasswordsOfUnknownUsersAreLimited(t *testing.T) {
	t.Parallel()
	a := newAPI(t)
	for range auth.MaxWrongPasswords {
		a.expectError(a.from(attacker, "/v1/auth/login", wrongLogin), 401, auth.CodeInvalidCredentials)
	}
	a.expectError(a.from(attacker, "/v1/auth/login", wrongLogin), 429, auth.CodeTooManyAttempts)
}

// Clients of a trusted proxy have separate limits and cannot choose their address.
func TestWrongPasswordsBehindAProxy(t *testing.T) {
	t.Parallel()
	a := register(t)
	setAuth(a.server, auth.New(auth.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}}, a.node))
	const proxy = "10.0.0.1:80"
	for i := range auth.MaxWrongPasswords {
		claimed := netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}).String()
		a.expectError(a.from(proxy, "/v1/auth/login", wrongLogin, claimed, "203.0.113.9"), 401, auth.CodeInvalidCredentials)
	}
	a.expectError(a.from(proxy, "/v1/auth/login", wrongLogin, "198.51.100.77", "203.0.113.9"), 429, auth.CodeTooManyAttempts)
	a.expectError(a.from(attacker, "/v1/auth/login", wrongLogin, "198.51.100.77"), 429, auth.CodeTooManyAttempts)
	if r := a.from(proxy, "/v1/auth/login", bobsCredentials, "192.0.2.7"); r.status != 200 {
		t.Errorf("a login of another client of the proxy: %d %s", r.status, r.body)
	}
}
