package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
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
	wantSQS("commands", "no") // by admin.Client.CreateAPIKey
	runKeyCommand(t, "update", wantSQS("aws", "yes"), "--sqs=false")
	wantSQS("aws", "no")
}
