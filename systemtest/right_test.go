package systemtest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestRightsOnTheCommandLine lets an admin manage the rights of a user and a key. Both are told how to get more.
func TestRightsOnTheCommandLine(t *testing.T) {
	c := startCluster(t, 1)
	s := newShell(t, c.nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	s.ok("queue", "create", "orders.place")
	password := s.file("ada", "battery staple correct horse\n")
	s.ok("auth", "create", "ada", "--can", "look *", "--can", "send orders.*", "--new-password-file", password)
	ada := func(args ...string) []string { return append(args, "--username", "ada", "--password-file", password) }
	if got := s.ok(ada("auth", "rights")...); got != "ada can: look *, send orders.*\nAdmins: admin\n" {
		t.Errorf("ada sees %q", got)
	}
	s.ok(ada("send", "orders.place", "x")...)
	s.refused(exitDenied, `ada lacks the right "receive orders.place". Check the name, or ask admin to grant it:`+"\n"+
		`  fastqueue auth rights ada 'look *' 'send orders.*' 'receive orders.place'`+"\n", ada("receive", "orders.place")...)
	for _, line := range []string{"auth list", "auth rights admin", "auth create eve --can admin --new-password-file " + password} {
		s.refused(exitDenied, "Only admins can do this, and ada is not one. Ask admin", ada(strings.Fields(line)...)...)
	}

	key := s.file("key", s.ok("auth", "api-key", "create", "shop", "--can", "look orders.place"))
	s.refused(exitDenied, "The API key shop lacks the right", "send", "orders.place", "x", "--api-key-file", key)
	var who struct {
		Users   []client.User   `json:"users"`
		APIKeys []client.APIKey `json:"api_keys"`
	}
	if err := json.Unmarshal([]byte(s.ok("auth", "who", "look", "orders.place", "-o", "json")), &who); err != nil || len(who.Users) != 2 || len(who.APIKeys) != 1 {
		t.Fatalf("%+v, %v; want ada, admin and the key", who, err)
	}
	s.ok("auth", "api-key", "update", who.APIKeys[0].ID, "--can", "send orders.*", "--expires-in-days", "9")
	s.ok("send", "orders.place", "x", "--api-key-file", key)

	if got := s.ok("auth", "rights", "ada", "admin"); got != "ada can now: admin\nBefore: look *, send orders.*\n" {
		t.Errorf("after the change: %q", got)
	}
	s.ok(ada("auth", "api-key", "create", "hers", "--can", "manage *")...)
	s.ok("auth", "rights", "ada", "none")
	s.refused(exitDenied, `ada lacks the right "look orders.place"`, ada("queue", "show", "orders.place")...)
	s.refused(exitNotFound, "no user with this name", "auth", "rights", "eve")
	if got := s.ok("auth", "delete", "ada"); !strings.Contains(got, "hers") || strings.Contains(got, "shop") {
		t.Errorf("keys of ada: %q", got)
	}
	s.refused(exitNotFound, "user_not_found", "auth", "delete", "ada")
}

// TestRightsOfTheSecurityPage runs the commands in the section "Users, keys and rights" of docs/security.md.
func TestRightsOfTheSecurityPage(t *testing.T) {
	c := startCluster(t, 1)
	s := newShell(t, c.nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	_, text, _ := strings.Cut(fixture.RepositoryFile(t, "docs/security.md"), "\n## Users, keys and rights\n")
	text, _, _ = strings.Cut(text, "\n## ")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) < 5 {
		t.Fatalf("%d blocks", len(blocks))
	}
	env := append(os.Environ(), s.env...)
	env = append(env, "PATH="+filepath.Dir(s.binary)+":"+os.Getenv("PATH"), newPasswordVariable+"=battery staple correct horse")
	for _, b := range blocks {
		var list struct {
			APIKeys []client.APIKey `json:"api_keys"`
		}
		if err := json.Unmarshal([]byte(s.ok("auth", "api-key", "list", "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		commands := b[1]
		if len(list.APIKeys) > 0 {
			commands = strings.ReplaceAll(commands, " ID\n", " "+list.APIKeys[0].ID+"\n")
		}
		cmd := exec.Command("bash", "-euc", commands)
		cmd.Dir, cmd.Env = s.home, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", commands, err, out)
		}
	}
}
