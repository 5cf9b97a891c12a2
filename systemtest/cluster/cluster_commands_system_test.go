//go:build system

package cluster

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemClusterStatus looks at a cluster that is whole, that misses a node, and that has no
// leader any more.
func TestSystemClusterStatus(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	leader := c.MustWaitLeader()
	table := c.StatusSays("Healthy. 3 of 3 voters up. You can lose 1 node.\n")
	if l := harness.Line(table, leader.Name); !strings.Contains(l, " leader ") {
		t.Errorf("the leader's line is %q", l)
	}
	down := c.OtherMembers(leader)[0]
	down.MustKill()
	table = c.StatusSays("Degraded. 2 of 3 voters up")
	if l := harness.Line(table, down.Name); !strings.Contains(l, " NO ") {
		t.Errorf("the line of the node that is down is %q", l)
	}
	leader.MustKill()
	c.StatusSays("No leader. 1 of 3 voters up")
	var view admin.Cluster
	if err := json.Unmarshal([]byte(c.MustRun("cluster", "status", "-o", "json")), &view); err != nil || view.Leader != "" || len(view.Members) != 3 {
		t.Errorf("view %+v, %v", view, err)
	}
}

func TestSystemClusterRemove(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	gone := c.OtherMembers(c.MustWaitLeader())[0]
	if _, stderr, code := c.Run("no\n", "cluster", "remove", gone.Name); code != harness.ExitUsage || !strings.Contains(stderr, "nothing was changed") {
		t.Errorf("without confirmation: code %d, %s", code, stderr)
	}
	if _, stderr, code := c.Run("", "cluster", "remove", "nobody", "--yes"); code != harness.ExitNotFound {
		t.Errorf("an unknown node: code %d, %s", code, stderr)
	}
	c.MustWaitVoters(3)
	gone.MustKill()
	if stdout, stderr, code := c.Run(gone.Name+"\n", "cluster", "remove", gone.Name); code != 0 || !strings.Contains(stdout, "no longer a member") {
		t.Fatalf("code %d: %s%s", code, stdout, stderr)
	}
	c.StatusSays("Healthy. 2 of 2 voters up")
	last := c.OtherMembers(gone)
	last[1].MustKill()
	c.WaitDown(last[0], last[1])
	if _, stderr, code := c.Run("", "cluster", "remove", last[0].Name, "--yes"); code == 0 || !strings.Contains(stderr, "majority") {
		t.Errorf("removing one of two while the other is down: code %d, %s", code, stderr)
	}
}

func TestSystemClusterTransfer(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	for range 2 { // there and back
		former := c.MustWaitLeader()
		next := c.OtherMembers(former)[0]
		if stdout := c.MustRun("cluster", "transfer", next.Name); !strings.HasPrefix(stdout, next.Name+" leads") {
			t.Errorf("transfer to %s says %q", next.Name, stdout)
		}
		if leader := c.MustWaitLeader(); leader != next {
			t.Errorf("%s leads, want %s", leader.Name, next.Name)
		}
	}
	var answer map[string]string
	if err := json.Unmarshal([]byte(c.MustRun("cluster", "transfer", "-o", "json")), &answer); err != nil || answer["leader"] == "" {
		t.Errorf("answer %v, %v", answer, err)
	}
	if _, stderr, code := c.Run("", "cluster", "transfer", "nobody"); code != harness.ExitNotFound {
		t.Errorf("an unknown node: code %d, %s", code, stderr)
	}
}

// TestSystemClusterJoinToken creates a token, lets a node join with it, and revokes it.
func TestSystemClusterJoinToken(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	var token admin.JoinToken
	if err := json.Unmarshal([]byte(c.MustRun("cluster", "join-token", "create", "-o", "json")), &token); err != nil || token.Token == "" {
		t.Fatalf("token %+v, %v", token, err)
	}
	if list := c.MustRun("cluster", "join-token", "list"); harness.Line(list, token.ID) == "" || strings.Contains(list, token.Token) {
		t.Errorf("want the id %s and not the token in\n%s", token.ID, list)
	}
	join := func(name string) *harness.Process {
		return harness.StartProcess(t, name, c.Binary, []string{"FASTQUEUE_JOIN_TOKEN=" + token.Token}, []string{"join", c.Members[0].Peer, "--node-name", name,
			"--data-dir", filepath.Join(t.TempDir(), name), "--http-addr", fixture.FreeAddress(t), "--cluster-addr", fixture.FreeAddress(t)})
	}
	join("welcome").Says("joined")
	c.MustRun("cluster", "join-token", "revoke", token.ID)
	if list := c.MustRun("cluster", "join-token", "list"); harness.Line(list, token.ID) != "" {
		t.Errorf("the revoked token is still in\n%s", list)
	}
	harness.Refusal(t, join("late"), "token")
	if _, stderr, code := c.Run("", "cluster", "join-token", "revoke", token.ID); code != harness.ExitNotFound {
		t.Errorf("revoked twice: code %d, %s", code, stderr)
	}
}

// TestSystemClusterRotateKeys checks that logins end, and that API keys and the new join token work.
func TestSystemClusterRotateKeys(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	api := c.MustNewClient(client.Config{URLs: []string{c.Members[0].URL()}, Username: "admin", Password: nodes.AdminPassword})
	access, err := api.Token(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	key, err := admin.New(api).CreateAPIKey(t.Context(), "worker", []string{"look *"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSpace(c.MustRun("cluster", "rotate-keys"))
	for credential, want := range map[string]int{access: http.StatusUnauthorized, key.Key: http.StatusOK} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.Members[0].URL()+"/v1/queues", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+credential)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("status %d, want %d", response.StatusCode, want)
		}
	}
	join := func(name, token string) *harness.Process {
		return harness.StartProcess(t, name, c.Binary, []string{"FASTQUEUE_JOIN_TOKEN=" + token}, []string{"join", c.Members[0].Peer, "--node-name", name,
			"--data-dir", filepath.Join(t.TempDir(), name), "--http-addr", fixture.FreeAddress(t), "--cluster-addr", fixture.FreeAddress(t)})
	}
	harness.Refusal(t, join("old", nodes.JoinToken), "token")
	join("new", token).Says("joined")
}

// TestSystemAuthResetPassword replaces the lost password of the admin.
func TestSystemAuthResetPassword(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	node := c.Members[0]
	file := filepath.Join(t.TempDir(), "password")
	reset := func(password, dataDir string) (stderr string, code int) {
		if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, stderr, code = harness.RunProgram(t, c.Binary, nil, "", "auth", "reset-password", "admin", "--url", node.URL(), "--data-dir", dataDir, "--new-password-file", file)
		return stderr, code
	}
	for _, password := range []string{"another horse battery", "and yet another horse"} { // the secret is made anew for the second
		if stderr, code := reset(password, node.DataDir); code != 0 {
			t.Fatalf("code %d: %s", code, stderr)
		}
		api := c.MustNewClient(client.Config{URLs: []string{node.URL()}, Username: "admin", Password: password})
		if err := api.Login(t.Context()); err != nil {
			t.Errorf("login with the new password: %v", err)
		}
	}
	if _, err := c.Client(0).Queues(t.Context()); err == nil || !strings.Contains(err.Error(), "unauthenticated") {
		t.Errorf("the token of before: %v", err)
	}
	if stderr, code := reset("whatever it may be", t.TempDir()); code == 0 || !strings.Contains(stderr, "--data-dir") {
		t.Errorf("with another directory: code %d, %s", code, stderr)
	}
	if info, err := os.Stat(filepath.Join(node.DataDir, harness.LocalSecretFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the secret's file: %v, %v; want mode 0600", info, err)
	}
	before, err := os.ReadFile(filepath.Join(node.DataDir, harness.LocalSecretFile))
	if err != nil {
		t.Fatal(err)
	}
	foreign := t.TempDir()
	if err := os.WriteFile(filepath.Join(foreign, harness.LocalSecretFile), bytes.ToUpper(before), 0o600); err != nil {
		t.Fatal(err)
	}
	if stderr, code := reset("whatever it may be", foreign); code != harness.ExitDenied || !strings.Contains(stderr, "belong to the same node") {
		t.Errorf("with another secret: code %d, %s", code, stderr)
	}
}
