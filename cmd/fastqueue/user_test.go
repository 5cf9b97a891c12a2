package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestCreateUserNeedsANewPassword runs "auth create" where the caller's password is set. The new
// user never gets that one.
func TestCreateUserNeedsANewPassword(t *testing.T) {
	fixture.WithoutCredentials(t)
	var sent []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		sent = append(sent, string(body))
		w.WriteHeader(http.StatusNoContent)
	}))
	defer node.Close()
	t.Setenv(cli.PasswordVariable, "password of the admin")
	for _, line := range []string{"auth create ada", "auth create ada --password-file " + fixture.SecretFile(t, "admin", "password of the admin")} {
		err := run(t.Context(), append(strings.Fields(line), "--url", node.URL))
		if cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), "--new-password-file") || len(sent) > 0 {
			t.Errorf("%s: error %v with code %d after %q; want %d and --new-password-file", line, err, cli.ExitCode(err), sent, cli.ExitUsage)
		}
	}
	t.Setenv(cli.NewPasswordVariable, "password of ada")
	if err := run(t.Context(), []string{"auth", "create", "ada", "--url", node.URL}); err != nil {
		t.Error(err)
	}
	if want := []string{`{"username":"ada","password":"password of ada"}`}; !slices.Equal(sent, want) {
		t.Errorf("the node got %q, want %q", sent, want)
	}
}
