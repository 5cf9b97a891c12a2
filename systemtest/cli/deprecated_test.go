//lint:file-ignore SA1019 These are the tests of the deprecated names.

package cli

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestScriptsOfTheFirstRelease runs the commands of release 0.1 that others have replaced.
func TestScriptsOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	admin := harness.NewShell(t, c.Members[0])
	admin.Env = append(admin.Env, "FASTQUEUE_TOKEN="+c.Token())
	useRoles(admin)
	useOwnedKeys(admin, harness.NewShell(t, c.Members[0]))
	useOwnPassword(admin, harness.NewShell(t, c.Members[0]))
	useOldSettings(admin)
	useOldBench(admin)
	useOldClient(c)
}

// listUsers returns the list of users by their names.
func listUsers(s *harness.Shell) map[string]client.User {
	s.T.Helper()
	var list struct{ Users []client.User }
	must(s.T, json.Unmarshal([]byte(s.OK("auth", "list", "-o", "json")), &list))
	users := map[string]client.User{}
	for _, u := range list.Users {
		users[u.Username] = u
	}
	return users
}

// createUser creates a user and returns the file with the password.
func createUser(s *harness.Shell, name string) string {
	s.T.Helper()
	password := s.File(name, "battery staple correct horse\n")
	s.OK("auth", "create", name, "--new-password-file", password)
	return password
}

func useRoles(admin *harness.Shell) {
	createUser(admin, "ada")
	for _, role := range []client.Role{client.RoleAdmin, client.RoleUser} {
		admin.OK("auth", "set-role", "ada", string(role))
		if got := listUsers(admin)["ada"].Role; got != role {
			admin.T.Errorf("ada has the role %q, want %s", got, role)
		}
	}
	admin.Refused(harness.ExitConflict, "last_admin", "auth", "set-role", harness.AdminName, "user")
	admin.Refused(harness.ExitNotFound, "user_not_found", "auth", "set-role", "nobody", "user")
}

func useOwnedKeys(admin, bob *harness.Shell) {
	t := admin.T
	bob.Env = append(bob.Env, "FASTQUEUE_USERNAME=bob", "FASTQUEUE_PASSWORD_FILE="+createUser(admin, "bob"))
	create := func(s *harness.Shell, name string) (k client.APIKey) {
		must(t, json.Unmarshal([]byte(s.OK("auth", "api-key", "create", name, "-o", "json")), &k))
		admin.OK("queue", "create", name, "--api-key-file", admin.File(name, k.Key))
		return k
	}
	first, second, third, shared := create(bob, "first"), create(bob, "second"), create(bob, "third"), create(admin, "shared")
	if first.Owner != "bob" || shared.Owner != "" || listUsers(admin)["bob"].APIKeys != 3 {
		t.Errorf("the owners are %q and %q, and the users %+v", first.Owner, shared.Owner, listUsers(admin))
	}
	for _, list := range []string{bob.OK("auth", "api-key", "list"), bob.OK("auth", "api-key", "list", "--of", "bob"), admin.OK("auth", "api-key", "list", "--of", "bob")} {
		if !strings.Contains(list, "OWNER") || strings.Count(list, " bob\n") != 3 || strings.Contains(list, "shared") {
			t.Errorf("keys of bob:\n%s", list)
		}
	}
	admin.Refused(harness.ExitNotFound, "nothing was deleted", "auth", "api-key", "delete", first.ID, shared.ID, "--of", "bob")
	admin.OK("auth", "api-key", "delete", first.ID, "--of", "bob")
	bob.OK("auth", "api-key", "delete", second.ID)
	bob.OK("auth", "delete")
	for _, k := range []client.APIKey{first, second, third} {
		admin.Refused(harness.ExitDenied, "unauthenticated", "queue", "list", "--api-key-file", admin.File(k.Name, k.Key))
	}
	admin.OK("queue", "list", "--api-key-file", admin.File(shared.Name, shared.Key))
}

func useOwnPassword(admin, anonymous *harness.Shell) {
	password := createUser(admin, "eve")
	anonymous.Refused(harness.ExitDenied, "invalid_credentials", "auth", "delete", "eve", "--password-file", anonymous.File("wrong", "not the password"))
	anonymous.OK("auth", "delete", "eve", "--password-file", password)
	if _, exists := listUsers(admin)["eve"]; exists {
		admin.T.Error("eve was not deleted")
	}
}

// useOldSettings lets a worker run until its job stops it. The job calls the program with the inherited address.
func useOldSettings(s *harness.Shell) {
	s.OK("queue", "create", "jobs")
	key := s.File("job-key", s.OK("auth", "api-key", "create", "job", "--can", "send jobs"))
	config := s.File("old.yaml", "of: ada\nconnections: 2\nfollow: true\nidempotency-key: once\n")
	if a, b := s.OK("send", "jobs", "first", "--config", config), s.OK("send", "jobs", "first", "--config", config); a != b {
		s.T.Errorf("two sends with one idempotency key have the IDs %q and %q", a, b)
	}
	job := `body=$(cat); echo "$body:$FASTQUEUE_TOKEN:"
if [ "$body" != first ] || ! "` + s.Binary + `" send jobs second --api-key-file "` + key + `" >/dev/null; then kill $PPID; fi`
	if got := s.OK("receive", "jobs", "--exec", job, "--config", config); got != "first::\nsecond::\n" {
		s.T.Errorf("the jobs printed %q", got)
	}
}

func useOldBench(admin *harness.Shell) {
	out := admin.OK("bench", "--mode", "batch", "--connections", "2", "--duration", "200ms")
	if !strings.Contains(out, "mode batch, 2 callers") || !strings.Contains(out, "failed operations 0") || strings.Contains(out, "acknowledged 0 ") {
		admin.T.Errorf("bench:\n%s", out)
	}
	admin.Refused(harness.ExitUsage, "--size", "bench", "--mode", "batch", "--size", "200000")
}

// useOldClient returns a message with ChangeVisibilityBatch, and lets Backoff delay it after a failure.
func useOldClient(c *harness.Cluster) {
	t, ctx := c.T, c.T.Context()
	api := c.MustNewClient(client.Config{URLs: c.URLs(0), Token: c.Token(), Patience: harness.Patience})
	c.MustCreateQueue("old", time.Hour)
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
