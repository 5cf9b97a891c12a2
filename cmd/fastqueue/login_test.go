package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestLoginWarnsOfSettingsThatOverrideIt(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_USERNAME", "")
	t.Setenv("FASTQUEUE_API_KEY_FILE", "")
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"access_token":"a","refresh_token":"r"}`))
	}))
	defer node.Close()
	for _, tc := range []struct{ variable, value, warning string }{
		{"FASTQUEUE_USERNAME", "admin", "because FASTQUEUE_USERNAME takes precedence"},
		{"FASTQUEUE_USERNAME", "ada", ""},
		{"FASTQUEUE_API_KEY_FILE", "key", "because FASTQUEUE_API_KEY_FILE takes precedence"},
		{"FASTQUEUE_API_KEY", "fqk_a", "because FASTQUEUE_API_KEY takes precedence"},
		{"FASTQUEUE_TOKEN", "t", "because FASTQUEUE_TOKEN takes precedence"},
	} {
		t.Run(tc.variable+"="+tc.value, func(t *testing.T) {
			t.Setenv(tc.variable, tc.value)
			root := newRootCommand()
			var stderr bytes.Buffer
			root.SetOut(io.Discard)
			root.SetErr(&stderr)
			root.SetArgs([]string{"auth", "login", "ada", "--url", node.URL, "--password-file", fixture.SecretFile(t, "password", "p")})
			if err := root.ExecuteContext(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := stderr.String(); !strings.Contains(got, tc.warning) || (got != "") != (tc.warning != "") {
				t.Errorf("the login warned %q, want %q", got, tc.warning)
			}
		})
	}
}

// The password in the environment belongs to the user there.
func TestLoginIgnoresThePasswordOfAnotherUser(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_USERNAME", "admin")
	t.Setenv("FASTQUEUE_PASSWORD", "of admin")
	err := run(t.Context(), []string{"auth", "login", "ada", "--url", "http://a:1"})
	if cli.ExitCode(err) != cli.ExitUsage || !strings.HasSuffix(err.Error(), "give --password-file") {
		t.Errorf("error %v with code %d; want to be asked for ada's password", err, cli.ExitCode(err))
	}
}
