//go:build long || system

package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestRightsOnTheCommandLine lets an admin manage the rights of a user and a key. Both are told how to get more.
func TestRightsOnTheCommandLine(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	s := harness.NewShell(t, c.Members[0])
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	s.OK("queue", "create", "orders.place")
	password := s.File("ada", "battery staple correct horse\n")
	s.OK("auth", "create", "ada", "--can", "look *", "--can", "send orders.*", "--new-password-file", password)
	ada := func(args ...string) []string { return append(args, "--username", "ada", "--password-file", password) }
	if got := s.OK(ada("auth", "rights")...); got != "ada can: look *, send orders.*\nAdmins: admin\n" {
		t.Errorf("ada sees %q", got)
	}
	s.OK(ada("send", "orders.place", "x")...)
	s.Refused(harness.ExitDenied, `ada lacks the right "receive orders.place". Check the name, or ask admin to grant it:`+"\n"+
		`  fastqueue auth rights ada 'look *' 'send orders.*' 'receive orders.place'`+"\n", ada("receive", "orders.place")...)
	for _, line := range []string{"auth list", "auth rights admin", "auth create eve --can admin --new-password-file " + password} {
		s.Refused(harness.ExitDenied, "Only admins can do this, and ada is not one. Ask admin", ada(strings.Fields(line)...)...)
	}

	key := s.File("key", s.OK("auth", "api-key", "create", "shop", "--can", "look orders.place"))
	s.Refused(harness.ExitDenied, "The API key shop lacks the right", "send", "orders.place", "x", "--api-key-file", key)
	var who struct {
		Users   []admin.User   `json:"users"`
		APIKeys []admin.APIKey `json:"api_keys"`
	}
	if err := json.Unmarshal([]byte(s.OK("auth", "who", "look", "orders.place", "-o", "json")), &who); err != nil || len(who.Users) != 2 || len(who.APIKeys) != 1 {
		t.Fatalf("%+v, %v; want ada, admin and the key", who, err)
	}
	s.OK("auth", "api-key", "update", who.APIKeys[0].ID, "--can", "send orders.*", "--expires-in-days", "9")
	s.OK("send", "orders.place", "x", "--api-key-file", key)

	if got := s.OK("auth", "rights", "ada", "admin"); got != "ada can now: admin\nBefore: look *, send orders.*\n" {
		t.Errorf("after the change: %q", got)
	}
	s.OK(ada("auth", "api-key", "create", "hers", "--can", "manage *")...)
	s.OK("auth", "rights", "ada", "none")
	s.Refused(harness.ExitDenied, `ada lacks the right "look orders.place"`, ada("queue", "show", "orders.place")...)
	s.Refused(harness.ExitNotFound, "no user with this name", "auth", "rights", "eve")
	if got := s.OK("auth", "delete", "ada"); !strings.Contains(got, "hers") || strings.Contains(got, "shop") {
		t.Errorf("keys of ada: %q", got)
	}
	s.Refused(harness.ExitNotFound, "user_not_found", "auth", "delete", "ada")
}

// TestRightsOfTheSecurityPage runs the commands in the section "Users, keys and rights" of docs/security.md.
func TestRightsOfTheSecurityPage(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	s := harness.NewShell(t, c.Members[0])
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	_, text, _ := strings.Cut(fixture.RepositoryFile(t, "docs/security.md"), "\n## Users, keys and rights\n")
	text, _, _ = strings.Cut(text, "\n## ")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) < 5 {
		t.Fatalf("%d blocks", len(blocks))
	}
	env := append(os.Environ(), s.Env...)
	env = append(env, "PATH="+filepath.Dir(s.Binary)+":"+os.Getenv("PATH"), harness.NewPasswordVariable+"=battery staple correct horse")
	for _, b := range blocks {
		var list struct {
			APIKeys []admin.APIKey `json:"api_keys"`
		}
		if err := json.Unmarshal([]byte(s.OK("auth", "api-key", "list", "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		commands := b[1]
		if len(list.APIKeys) > 0 {
			commands = strings.ReplaceAll(commands, " ID\n", " "+list.APIKeys[0].ID+"\n")
		}
		cmd := exec.Command("bash", "-euc", commands)
		cmd.Dir, cmd.Env = s.Home, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", commands, err, out)
		}
	}
}
