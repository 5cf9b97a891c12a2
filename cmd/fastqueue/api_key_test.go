package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// runKeyCommand returns the standard output and the standard error of an api-key command.
func runKeyCommand(t *testing.T, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	root := newRootCommand()
	root.SetArgs(append([]string{"auth", "api-key"}, args...))
	root.SetOut(&out)
	root.SetErr(&errOut)
	if err := root.ExecuteContext(t.Context()); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String(), errOut.String()
}

func TestKeysHaveSQSOnlyIfAsked(t *testing.T) {
	n := startFieldNode(t)
	token, err := n.api.Token(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(cli.APIKeyVariable, "")
	t.Setenv(cli.VariableName("token"), token)
	runKeyCommand(t, "create", "plain", "--can", "look *")
	if out, _ := runKeyCommand(t, "create", "aws", "--can", "look *", "--sqs"); !strings.Contains(out, "AWS_ACCESS_KEY_ID=FQ") {
		t.Errorf("with --sqs: %s", out)
	}
	wantSQS := func(name, want string) (id string) {
		t.Helper()
		list, _ := runKeyCommand(t, "list")
		for line := range strings.Lines(list) {
			if cells := strings.Fields(line); cells[1] == name && cells[4] == want {
				return cells[0]
			}
		}
		t.Fatalf("want %s for %s in\n%s", want, name, list)
		return ""
	}
	wantSQS("plain", "no")
	wantSQS("commands", "yes") // by client.CreateAPIKey
	runKeyCommand(t, "update", wantSQS("aws", "yes"), "--sqs=false")
	wantSQS("aws", "no")
}

func TestKeysAreCreatedDuringAnUpgrade(t *testing.T) {
	for status, rejection := range map[int]string{
		400: `{"code":"invalid","request_id":"1","detail":"sqs is not a field of this request. Allowed fields: name, can, expires_in_days."}`,
		409: `{"code":"upgrade_unfinished","detail":"No.","request_id":"1"}`,
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			response := `{"id":"7","key":"fqk_new"}`
			if body, err := io.ReadAll(r.Body); err != nil || strings.Contains(string(body), `"sqs"`) {
				w.WriteHeader(status)
				response = rejection
			}
			_, _ = io.WriteString(w, response) // the command then fails
		}))
		defer node.Close()
		fixture.WithoutCredentials(t)
		t.Setenv(cli.VariableName("url"), node.URL)
		t.Setenv(cli.VariableName("token"), "admin")
		if out, warning := runKeyCommand(t, "create", "k", "--can", "look *"); out != "fqk_new\n" || !strings.Contains(warning, "update 7 --sqs=false") {
			t.Errorf("after %d: %q and %q", status, out, warning)
		}
	}
}
