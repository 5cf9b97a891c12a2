//lint:file-ignore SA1019 These are the tests of the deprecated names.

package systemtest

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// TestScriptsOfTheFirstRelease runs the commands of release 0.1 that others have replaced.
func TestScriptsOfTheFirstRelease(t *testing.T) {
	c := startCluster(t, 1)
	admin := newShell(t, c.nodes[0])
	admin.env = append(admin.env, "FASTQUEUE_TOKEN="+c.Token())
	useRoles(admin)
	useOwnedKeys(admin, newShell(t, c.nodes[0]))
	useOwnPassword(admin, newShell(t, c.nodes[0]))
	useOldSettings(admin)
	useOldBench(admin)
	useOldClient(c)
}

// users returns the list of users by their names.
func (s *shell) users() map[string]client.User {
	s.t.Helper()
	var list struct{ Users []client.User }
	must(s.t, json.Unmarshal([]byte(s.ok("auth", "list", "-o", "json")), &list))
	users := map[string]client.User{}
	for _, u := range list.Users {
		users[u.Username] = u
	}
	return users
}

// createUser creates a user and returns the file with the password.
func (s *shell) createUser(name string) string {
	s.t.Helper()
	password := s.file(name, "battery staple correct horse\n")
	s.ok("auth", "create", name, "--new-password-file", password)
	return password
}

func useRoles(admin *shell) {
	admin.createUser("ada")
	for _, role := range []client.Role{client.RoleAdmin, client.RoleUser} {
		admin.ok("auth", "set-role", "ada", string(role))
		if got := admin.users()["ada"].Role; got != role {
			admin.t.Errorf("ada has the role %q, want %s", got, role)
		}
	}
	admin.refused(exitConflict, "last_admin", "auth", "set-role", adminName, "user")
	admin.refused(exitNotFound, "user_not_found", "auth", "set-role", "nobody", "user")
}

func useOwnedKeys(admin, bob *shell) {
	t := admin.t
	bob.env = append(bob.env, "FASTQUEUE_USERNAME=bob", "FASTQUEUE_PASSWORD_FILE="+admin.createUser("bob"))
	create := func(s *shell, name string) (k client.APIKey) {
		must(t, json.Unmarshal([]byte(s.ok("auth", "api-key", "create", name, "-o", "json")), &k))
		admin.ok("queue", "create", name, "--api-key-file", admin.file(name, k.Key))
		return k
	}
	first, second, third, shared := create(bob, "first"), create(bob, "second"), create(bob, "third"), create(admin, "shared")
	if first.Owner != "bob" || shared.Owner != "" || admin.users()["bob"].APIKeys != 3 {
		t.Errorf("the owners are %q and %q, and the users %+v", first.Owner, shared.Owner, admin.users())
	}
	for _, list := range []string{bob.ok("auth", "api-key", "list"), bob.ok("auth", "api-key", "list", "--of", "bob"), admin.ok("auth", "api-key", "list", "--of", "bob")} {
		if !strings.Contains(list, "OWNER") || strings.Count(list, " bob\n") != 3 || strings.Contains(list, "shared") {
			t.Errorf("keys of bob:\n%s", list)
		}
	}
	admin.refused(exitNotFound, "nothing was deleted", "auth", "api-key", "delete", first.ID, shared.ID, "--of", "bob")
	admin.ok("auth", "api-key", "delete", first.ID, "--of", "bob")
	bob.ok("auth", "api-key", "delete", second.ID)
	bob.ok("auth", "delete")
	for _, k := range []client.APIKey{first, second, third} {
		admin.refused(exitDenied, "unauthenticated", "queue", "list", "--api-key-file", admin.file(k.Name, k.Key))
	}
	admin.ok("queue", "list", "--api-key-file", admin.file(shared.Name, shared.Key))
}

func useOwnPassword(admin, anonymous *shell) {
	password := admin.createUser("eve")
	anonymous.refused(exitDenied, "invalid_credentials", "auth", "delete", "eve", "--password-file", anonymous.file("wrong", "not the password"))
	anonymous.ok("auth", "delete", "eve", "--password-file", password)
	if _, exists := admin.users()["eve"]; exists {
		admin.t.Error("eve was not deleted")
	}
}

// useOldSettings lets a worker run until its job stops it. The job calls the program with the inherited address.
func useOldSettings(s *shell) {
	s.ok("queue", "create", "jobs")
	key := s.file("job-key", s.ok("auth", "api-key", "create", "job", "--can", "send jobs"))
	config := s.file("old.yaml", "of: ada\nconnections: 2\nfollow: true\nidempotency-key: once\n")
	if a, b := s.ok("send", "jobs", "first", "--config", config), s.ok("send", "jobs", "first", "--config", config); a != b {
		s.t.Errorf("two sends with one idempotency key have the IDs %q and %q", a, b)
	}
	job := `body=$(cat); echo "$body:$FASTQUEUE_TOKEN:"
if [ "$body" != first ] || ! "` + s.binary + `" send jobs second --api-key-file "` + key + `" >/dev/null; then kill $PPID; fi`
	if got := s.ok("receive", "jobs", "--exec", job, "--config", config); got != "first::\nsecond::\n" {
		s.t.Errorf("the jobs printed %q", got)
	}
}

func useOldBench(admin *shell) {
	out := admin.ok("bench", "--mode", "batch", "--connections", "2", "--duration", "200ms")
	if !strings.Contains(out, "mode batch, 2 callers") || !strings.Contains(out, "failed operations 0") || strings.Contains(out, "acknowledged 0 ") {
		admin.t.Errorf("bench:\n%s", out)
	}
	admin.refused(exitUsage, "--size", "bench", "--mode", "batch", "--size", "200000")
}

// useOldClient returns a message with ChangeVisibilityBatch, and lets Backoff delay it after a failure.
func useOldClient(c *testCluster) {
	t, ctx := c.t, c.t.Context()
	api := c.newClient(client.Config{URLs: c.URLs(0), Token: c.Token(), Patience: patience})
	c.createQueue("old", time.Hour)
	_, err := api.Send(ctx, "old", client.Message{Body: "job"})
	must(t, err)
	received, err := api.Receive(ctx, "old", client.ReceiveOptions{})
	must(t, err)
	results, err := api.ChangeVisibilityBatch(ctx, "old", []client.Visibility{{ReceiptHandle: received[0].ReceiptHandle}, {ReceiptHandle: "wrong"}})
	if err != nil || results[0].Err != nil || results[1].Err == nil {
		t.Fatalf("results %v, error %v", results, err)
	}
	var attempt int
	o := client.WorkerOptions{Limit: 1, Batch: 1, Wait: 20 * time.Second, Backoff: func(n int) time.Duration { attempt = n; return time.Hour }}
	must(t, api.Work(ctx, "old", o, func(context.Context, client.Delivery) error { return errors.New("failed") }))
	again, err := api.Receive(ctx, "old", client.ReceiveOptions{Wait: 3 * time.Second}) // the queue's own delay would be 2 s
	if err != nil || attempt != 2 || len(again) > 0 {
		t.Errorf("Backoff got attempt %d, and then a receive got %v; error %v", attempt, again, err)
	}
}
