package httpd

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// The log must help to find attackers, and names must not be able to fake log messages.
func TestFailedLoginsAreLogged(t *testing.T) {
	var log bytes.Buffer
	a := newStateAPIWith(t, Config{Logger: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info})})
	a.must("POST", "/v1/auth/register", bobsCredentials)
	for _, c := range []struct{ path, body, by, want string }{
		{"/v1/auth/login", `{"username":"bob","password":"wrong horse"}`, "203.0.113.9, 10.0.0.1", `user=bob from=192.0.2.1:1234 x_forwarded_for="203.0.113.9, 10.0.0.1" path=/v1/auth/login request_id=mine`},
		{"/v1/auth/login", `{"username":"no\n2026 [ERROR] \u202ebody\" x=1","password":"wrong horse"}`, "", `user="no�2026 [ERROR] �body\" x=1" from=192.0.2.1:1234 path=`},
		{"/v1/auth/login", `{"username":"` + strings.Repeat("n", 5_000) + `","password":"wrong horse"}`, strings.Repeat("\xff", 300), `user=` + strings.Repeat("n", decode.MaxClipBytes) + "... "},
		{"/v1/auth/change-password", `{"username":"bob","old_password":"wrong horse","new_password":"better horse"}`, "", "path=/v1/auth/change-password"},
		{"/v1/auth/delete", `{"username":"bob","password":"wrong horse"}`, "", "path=/v1/auth/delete"},
	} {
		log.Reset()
		r := httptest.NewRequest("POST", c.path, strings.NewReader(c.body))
		r.Header.Set("X-Request-Id", "mine")
		if c.by != "" {
			r.Header.Set("X-Forwarded-For", c.by)
		}
		a.expectError(a.send(r), 401, auth.CodeInvalidCredentials)
		line := log.String()
		if !strings.Contains(line, "[INFO]  wrong user name or password: ") || !strings.Contains(line, c.want) ||
			strings.Count(line, "\n") != 1 || len(line) > 800 || strings.Contains(line, "wrong horse") {
			t.Errorf("%s: logged %q, want %q", c.path, line, c.want)
		}
	}
	log.Reset()
	a.must("POST", "/v1/auth/login", bobsCredentials)
	if log.Len() > 0 {
		t.Errorf("the right password: %q", log.String())
	}
}

// Before a new cluster has its first user, a login must not look like a wrong password.
func TestLoginAtANewClusterIsNotAWrongPassword(t *testing.T) {
	a := newAPI(t)
	a.node.keysErr = errNoLeader
	a.expectError(a.do("POST", "/v1/auth/login", bobsCredentials), 503, cluster.CodeNoLeader)
	a.node.keysErr = nil
	a.expectError(a.do("POST", "/v1/auth/login", bobsCredentials), 401, auth.CodeInvalidCredentials)
}
