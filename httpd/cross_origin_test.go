package httpd

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// The test sends forms and scripts of another origin to each route that writes.
func TestOtherOriginsCannotWrite(t *testing.T) {
	a := newStateAPI(t)
	for _, rt := range routes(new(Server)) {
		if rt.kind != write {
			continue
		}
		for header, value := range map[string]string{"Sec-Fetch-Site": "cross-site", "Origin": "http://foreign.example"} {
			path := strings.NewReplacer(":name", "admin", ":id", "1", ":prefix", "q").Replace(rt.path)
			r := httptest.NewRequest(rt.method, path, strings.NewReader(bobsCredentials))
			r.Header.Set("Authorization", "Bearer "+a.token)
			r.Header.Set("Content-Type", "text/plain")
			r.Header.Set(header, value)
			a.expectError(a.send(r), 403, apierror.CodeForeignPage)
		}
	}
	r := httptest.NewRequest("POST", "/v1/auth/register", strings.NewReader(bobsCredentials))
	r.Header.Set("Origin", "http://"+r.Host)
	if got := a.send(r); got.status != 200 {
		t.Errorf("a page of this node: %d %s", got.status, got.body)
	}
}

// With local registration, only clients on this machine can register, and no web page after DNS
// rebinding.
func TestWhoMayRegister(t *testing.T) {
	const here, there = "127.0.0.1:50000", "192.0.2.7:50000"
	for _, c := range []struct {
		name         string
		registration Registration
		from, host   string
		status       int
	}{
		{"local: this machine", RegistrationLocal, here, "127.0.0.1:9080", 200},
		{"local: another machine", RegistrationLocal, there, "127.0.0.1:9080", 403},
		{"local: a web page after DNS rebinding", RegistrationLocal, here, "foreign.example:9080", 403},
		{"open: another machine", RegistrationOpen, there, "n1.example:9080", 200},
		{"closed: this machine", RegistrationClosed, here, "127.0.0.1:9080", 403},
	} {
		a := newStateAPI(t)
		a.server.registration = c.registration
		r := httptest.NewRequest("POST", "/v1/auth/register", strings.NewReader(bobsCredentials))
		r.RemoteAddr, r.Host = c.from, c.host
		if got := a.send(r); got.status != c.status || c.status == 403 && got.text("code") != apierror.CodeRegistrationClosed {
			t.Errorf("%s: %d %s, want %d", c.name, got.status, got.body, c.status)
		}
	}
}
