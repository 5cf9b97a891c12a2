package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// keepLogin puts a login into the store of some addresses.
func keepLogin(t *testing.T, username, access string, urls ...string) {
	t.Helper()
	store, err := OpenLoginStore(urls)
	if err != nil {
		t.Fatal(err)
	}
	store.Username = username
	err = store.Update(t.Context(), func(client.Tokens) (client.Tokens, error) {
		return client.Tokens{Access: access, Refresh: "refresh"}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestPrecedenceOfCredentials takes the sources of credentials away one by one, the strongest
// first.
func TestPrecedenceOfCredentials(t *testing.T) {
	fixture.WithoutCredentials(t)
	var asked []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/auth/login" {
			_, _ = w.Write([]byte(`{"access_token":"by-password","refresh_token":"r"}`))
			return
		}
		asked = append(asked, r.Header.Get("Authorization"))
		_, _ = w.Write([]byte(`{"queues":[]}`))
	}))
	defer node.Close()
	keepLogin(t, "ada", "of-login", node.URL)
	t.Setenv("FASTQUEUE_API_KEY", "fqk_of-variable")
	t.Setenv("FASTQUEUE_PASSWORD", "password")
	t.Setenv("FASTQUEUE_TOKEN", "token-of-variable")
	flags := []string{"--url", node.URL, "--api-key-file", fixture.SecretFile(t, "key", "fqk_of-file"), "--username", "ada"}
	ask := func() {
		t.Helper()
		var to Connection
		f := pflag.NewFlagSet("test", pflag.ContinueOnError)
		to.AddFlags(f)
		if err := f.Parse(flags); err != nil {
			t.Fatal(err)
		}
		api, err := to.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer api.Close()
		if _, err := api.Queues(t.Context()); err != nil {
			t.Error(err)
		}
	}
	ask()
	flags = []string{"--url", node.URL, "--username", "ada"}
	ask()
	t.Setenv("FASTQUEUE_API_KEY", "")
	ask()
	flags = flags[:2]
	ask()
	t.Setenv("FASTQUEUE_TOKEN", "")
	ask()
	want := "Bearer fqk_of-file, Bearer fqk_of-variable, Bearer by-password, Bearer token-of-variable, Bearer of-login"
	if got := strings.Join(asked, ", "); got != want {
		t.Errorf("asked with\n%s, want\n%s", got, want)
	}
}

func TestMissingCredentials(t *testing.T) {
	fixture.WithoutCredentials(t)
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	keepLogin(t, "ada", "a", "http://a:1")
	two := fixture.SecretFile(t, "two", "one\ntwo")
	tests := []struct {
		to   Connection
		code int
		says []string
	}{
		{Connection{URLs: []string{"http://" + fixture.FreeAddress(t)}}, ExitUnavailable, []string{"no node is running at http://127.", "`fastqueue serve`"}},
		{Connection{URLs: []string{node.URL}}, ExitDenied, []string{"`fastqueue auth login USER --url " + node.URL + "`", "--api-key-file"}},
		{Connection{URLs: []string{"http://b:1", "http://c:1"}}, ExitDenied, []string{"`fastqueue auth login USER --url http://b:1 --url http://c:1`", "You are logged in at http://a:1"}},
		{Connection{URLs: []string{"http://a:1"}, Username: "bob"}, ExitDenied, []string{"no password for bob", "fastqueue auth login bob"}},
		{Connection{URLs: []string{"a:1"}, Username: "ada", PasswordFile: fixture.SecretFile(t, "p", "p")}, ExitUsage, []string{"--url", "http://HOST:PORT"}},
		{Connection{URLs: []string{"http://a:1"}, PasswordFile: fixture.SecretFile(t, "p", "p")}, ExitUsage, []string{"--username"}},
		{Connection{URLs: []string{"http://a:1"}, apiKeyFile: two}, ExitUsage, []string{"--api-key-file", "one line"}},
		{Connection{URLs: []string{"http://a:1"}, apiKeyFile: two + "-absent"}, ExitUsage, []string{"--api-key-file", "no such file"}},
		{Connection{URLs: []string{"http://a:1"}, apiKeyFile: fixture.SecretFile(t, "other", "a password")}, ExitUsage, []string{"is not an API key, because those begin with fqk_"}},
	}
	for _, tc := range tests {
		_, err := tc.to.Open()
		if ExitCode(err) != tc.code {
			t.Errorf("%+v: error %v with code %d, want %d", tc.to, err, ExitCode(err), tc.code)
			continue
		}
		for _, word := range tc.says {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%+v: %q does not say %q", tc.to, err, word)
			}
		}
	}
}
