package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestDeprecatedNamesAreHidden(t *testing.T) {
	fixture.WithoutCredentials(t)
	const complete = cobra.ShellCompNoDescRequestCmd + " "
	for line, name := range map[string]string{
		"auth --help": "set-role", complete + "auth s": "set-role", complete + "config show auth s": "set-role",
		"auth api-key list --help": "--of", "auth api-key delete --help": "--of", complete + "auth api-key list --": "--of",
		"bench --help": "--connections", complete + "bench --": "--connections", complete + "bench --mode b": "batch",
		"config show": "connections", "config show -o json": "set-role",
	} {
		if got := printed(t, strings.Fields(line)...); got == "" || strings.Contains(got, name) {
			t.Errorf("%s shows %s or nothing:\n%s", line, name, got)
		}
	}
	if err := run(t.Context(), []string{"bench", "--conections", "1"}); err == nil || strings.Contains(err.Error(), "--connections") {
		t.Errorf("a typing error: %v", err)
	}
}

func TestSettingsOfTheFirstRelease(t *testing.T) {
	for _, c := range []struct{ command, name, value string }{
		{"auth api-key list", "of", "ada"}, {"auth api-key delete", "of", "ada"}, {"bench", "connections", "7"},
		{"receive", "follow", "true"}, {"send", "idempotency-key", "k1"},
	} {
		for variable, value := range map[string]string{cli.VariableName(c.name): c.value, cli.ConfigVariable: fixture.WriteConfig(t, c.name+": "+c.value+"\n")} {
			t.Run(c.command+" "+variable, func(t *testing.T) {
				fixture.WithoutCredentials(t)
				t.Setenv(variable, value)
				shown := strings.Join(strings.Fields(printed(t, strings.Fields("config show "+c.command)...)), " ")
				if !strings.Contains(shown, " "+c.name+" "+c.value+" ") {
					t.Errorf("%s is not %s: %s", c.name, c.value, shown)
				}
				if warnings := cli.UnknownVariables([]string{variable + "=" + value}, cli.SettingNames(newRootCommand())); len(warnings) > 0 {
					t.Errorf("warnings %q", warnings)
				}
			})
		}
	}
}

func TestAuditIgnoresTheSettingFollow(t *testing.T) {
	audit := admin.NewAuditCommand()
	c := cli.Configuration{Lookup: func(name string) (string, bool) { return "true", name == "FASTQUEUE_FOLLOW" }}
	if err := c.Resolve(audit); err != nil || audit.Flag("follow").Changed {
		t.Errorf("audit would never end; error %v", err)
	}
}

func TestConnectionsAreCallersWithHTTP(t *testing.T) {
	for _, c := range []struct{ variable, flags, want string }{
		{"", "", "64 false"},
		{"", "--connections 7", "7 true"},
		{"", "--connections 7 --mode fill --messages 1", "7 false"},
		{"", "--connections 7 --callers 9", "give only one of them"},
		{"FASTQUEUE_CONNECTIONS", "", "5 true"},
		{"FASTQUEUE_CONNECTIONS", "--callers 9", "9 false"},
		{"FASTQUEUE_CALLERS", "--connections 7", "7 true"},
	} {
		t.Run(c.variable+c.flags, func(t *testing.T) {
			fixture.WithoutCredentials(t)
			if c.variable != "" {
				t.Setenv(c.variable, "5")
			}
			root := newRootCommand()
			root.SetArgs(strings.Fields("bench --size 1 " + c.flags)) // this size ends the command before it connects
			cmd, err := root.ExecuteContextC(t.Context())
			got := cmd.Flag("callers").Value.String() + " " + cmd.Flag("http").Value.String()
			if cli.ExitCode(err) != cli.ExitUsage || got != c.want && !strings.Contains(err.Error(), c.want) {
				t.Errorf("callers and http are %s, and the error is %v; want %s", got, err, c.want)
			}
		})
	}
}

// authNode is a node at which only the user admin can delete others. requests returns what it got except logins.
func authNode(t *testing.T) (requests func() []string) {
	var mu sync.Mutex
	var got []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		path := strings.TrimPrefix(r.URL.Path, "/v1/auth/")
		if path == "login" {
			_, _ = io.WriteString(w, `{"access_token":"admin"}`)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		got = append(got, strings.TrimSpace(r.Method+" "+path+" "+r.URL.Query().Get("created_by")+string(body)))
		if path != "delete" && r.Header.Get("Authorization") != "Bearer admin" {
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w, `{"code":"forbidden","outcome":"not_applied"}`)
			return
		}
		_, _ = io.WriteString(w, `{"api_keys":[{"id":"17"}]}`)
	}))
	t.Cleanup(node.Close)
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_URL", node.URL)
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return got
	}
}

func TestRequestsOfDeprecatedCommands(t *testing.T) {
	own := `POST delete {"username":"ada","password":"secret"}`
	remove, list := "DELETE users/ada", "GET api-keys ada"
	for _, c := range []struct {
		variables, line string
		code            int
		want            []string
	}{
		{"", "delete ada --password-file FILE", 0, []string{own}},
		{"", "delete --username ada --password-file FILE", 0, []string{own}},
		{"PASSWORD=secret", "delete ada", 0, []string{own}},
		{"USERNAME=ada PASSWORD=secret", "delete ada", 0, []string{own}},
		{"TOKEN=admin", "delete ada --password-file FILE", 0, []string{own}},
		{"TOKEN=ada PASSWORD=secret", "delete ada", 0, []string{remove, own}},
		{"TOKEN=admin PASSWORD=secret", "delete ada", 0, []string{remove, list}},
		{"", "delete ada --username admin --password-file FILE", 0, []string{remove, list}},
		{"TOKEN=bob", "delete ada", cli.ExitDenied, []string{remove}},
		{"", "delete ada", cli.ExitDenied, nil},
		{"TOKEN=admin", "delete", cli.ExitUsage, nil},
		{"TOKEN=admin", "set-role ada admin", 0, []string{"GET users", `PATCH users/ada {"can":["admin"]}`}},
		{"TOKEN=admin", "set-role ada boss", cli.ExitUsage, nil},
		{"TOKEN=admin", "api-key create ci", 0, []string{`POST api-keys {"name":"ci","sqs":false}`}},
		{"TOKEN=admin", "api-key list --of ada", 0, []string{list}},
		{"TOKEN=admin OF=bob", "api-key list --created-by ada", 0, []string{list}},
		{"TOKEN=admin", "api-key delete 17 --of ada", 0, []string{list, "DELETE api-keys/17"}},
		{"TOKEN=admin", "api-key delete 17 18 --of ada", cli.ExitNotFound, []string{list}},
	} {
		t.Run(c.variables+" "+c.line, func(t *testing.T) {
			requests := authNode(t)
			for entry := range strings.FieldsSeq(c.variables) {
				name, value, _ := strings.Cut(entry, "=")
				t.Setenv(cli.VariablePrefix+name, value)
			}
			args := strings.Fields("auth " + c.line)
			if i := slices.Index(args, "FILE"); i >= 0 {
				args[i] = fixture.SecretFile(t, "password", "secret")
			}
			root := newRootCommand()
			root.SetArgs(args)
			root.SetIn(strings.NewReader(""))
			root.SetOut(io.Discard)
			root.SetErr(io.Discard)
			if err := root.ExecuteContext(t.Context()); cli.ExitCode(err) != c.code || !slices.Equal(requests(), c.want) {
				t.Errorf("error %v with code %d after %q; want code %d after %q", err, cli.ExitCode(err), requests(), c.code, c.want)
			}
		})
	}
}

func TestConfigShowHasVerbs(t *testing.T) {
	fixture.WithoutCredentials(t)
	var shown struct {
		Settings []struct{ Commands, Verbs []string }
	}
	must(t, json.Unmarshal([]byte(printed(t, "config", "show", "serve", "-o", "json")), &shown))
	if first := shown.Settings[0]; !slices.Equal(first.Verbs, []string{"serve"}) || !slices.Equal(first.Verbs, first.Commands) {
		t.Errorf("the first setting is %+v", first)
	}
}
