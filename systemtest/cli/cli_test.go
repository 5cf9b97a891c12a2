//go:build long || system

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestCommandsFromLoginToLogout(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	s := harness.NewShell(t, c.Members[0])
	s.Refused(harness.ExitDenied, "fastqueue auth login", "queue", "list")
	s.Refused(harness.ExitUsage, "--password-file", "auth", "login", "admin")
	s.Refused(harness.ExitDenied, "invalid_credentials", "auth", "login", "admin", "--password-file", s.File("wrong", "not the password\n"))
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	for path, want := range map[string]os.FileMode{"": 0o700, harness.LoginFile: 0o600} {
		info, err := os.Stat(filepath.Join(fixture.ConfigDir(s.Home), "fastqueue", path))
		if err != nil || info.Mode().Perm() != want {
			t.Errorf("mode of %q: %v, %v; want %v", path, info.Mode(), err, want)
		}
	}
	s.OK("queue", "create", "jobs", "--visibility-timeout", "1m", "--max-length", "5")
	s.Refused(harness.ExitConflict, "queue_exists", "queue", "create", "jobs")
	s.Refused(harness.ExitNotFound, "queue_not_found", "queue", "show", "nothing")

	sendInEveryWay(s)
	if all := s.OK("receive", "jobs", "--max", "10", "--exec", `cat; echo " $FASTQUEUE_QUEUE $FASTQUEUE_RECEIVE_COUNT $FASTQUEUE_MESSAGE_ATTRIBUTES"`); !strings.Contains(all,
		"argument jobs 1 {}\n") || !strings.Contains(all, "whole\nfile\n jobs 1 {\"k\":\"v\"}\n") || strings.Count(all, " jobs 1 ") != 5 {
		t.Errorf("five commands printed %q", all)
	}
	var q client.QueueDetails
	if err := json.Unmarshal([]byte(s.OK("queue", "show", "jobs", "-o", "json")), &q); err != nil || q.MessageCount != 0 || q.MaxLength != 5 || q.VisibilityTimeout != 60 {
		t.Errorf("after the worker the queue is %+v, %v", q, err)
	}

	receiveAndDelete(s)
	sendLinesAgain(s)
	askWrongAddresses(s, c.Members[0])
	useAnAPIKey(s)
	s.Refused(harness.ExitUsage, "--yes", "queue", "delete", "jobs")
	if got := s.Run("jobs\n", "queue", "delete", "jobs"); got.Code != 0 {
		t.Errorf("delete confirmed by name: %d %s", got.Code, got.Stderr)
	}
	s.OK("auth", "logout")
	s.Refused(harness.ExitDenied, "fastqueue auth login", "queue", "list")
	if b, err := os.ReadFile(filepath.Join(fixture.ConfigDir(s.Home), "fastqueue", harness.LoginFile)); err != nil || strings.Contains(string(b), "token") {
		t.Errorf("after logout the file holds %s, %v", b, err)
	}
}

// sendInEveryWay fills the queue, which has room for five messages.
func sendInEveryWay(s *harness.Shell) {
	s.T.Helper()
	if id := s.OK("send", "jobs", "argument"); len(strings.Fields(id)) != 1 {
		s.T.Errorf("send printed %q, want an id", id)
	}
	s.OK("send", "jobs", "--attribute", "k=v", "--body-file", s.File("body", "whole\nfile\n"))
	if got := s.Run("from stdin", "send", "jobs"); got.Code != 0 {
		s.T.Errorf("send from standard input: %d %s", got.Code, got.Stderr)
	}
	got := s.Run("1\n\n2\n3\n4\n", "send", "jobs", "--lines")
	if got.Code != harness.ExitPartly || len(strings.Fields(got.Stdout)) != 2 || !strings.Contains(got.Stderr, "queue_full") || !strings.Contains(got.Stderr, "line 4") {
		s.T.Errorf("four lines for a queue with room for two: %+v", got)
	}
	s.Refused(harness.ExitConflict, "queue_full", "send", "jobs", "one more")
	s.Refused(harness.ExitUsage, "empty", "send", "jobs")
	s.Refused(harness.ExitUsage, "NAME=VALUE", "send", "jobs", "x", "--attribute", "novalue")
}

// sendLinesAgain repeats a command after the queue was full. It must send the other lines, and none
// twice.
func sendLinesAgain(s *harness.Shell) {
	s.T.Helper()
	s.OK("queue", "create", "import", "--max-length", "3")
	lines := s.File("import", "a\nb\nc\nd\ne\n")
	again := func(code, ids int) {
		s.T.Helper()
		got := s.Run("", "send", "import", "--lines", "--idempotency-key", "k", "--body-file", lines)
		if got.Code != code || len(strings.Fields(got.Stdout)) != ids {
			s.T.Errorf("lines sent again: %+v; want code %d and %d ids", got, code, ids)
		}
	}
	again(harness.ExitPartly, 3)
	again(harness.ExitPartly, 3)
	s.OK("receive", "import", "--delete")
	again(harness.ExitPartly, 4)
	s.OK("receive", "import", "--max", "3", "--delete")
	again(0, 5)
	again(0, 5)
	if left := s.OK("receive", "import", "--max", "10", "--delete"); strings.Count(left, "message ") != 1 || !strings.Contains(left, "\ne\n") {
		s.T.Errorf("after all lines were sent, and four received, the queue held %q", left)
	}
}

// askWrongAddresses checks the errors for wrong addresses.
func askWrongAddresses(s *harness.Shell, n *harness.Node) {
	s.T.Helper()
	s.OK("queue", "list", "--url", strings.TrimPrefix(n.URL(), "http://"))
	token := "FASTQUEUE_TOKEN=" + n.Cluster.Token() // the login belongs to the right address
	s.Env = append(s.Env, token)
	defer func() { s.Env = s.Env[:len(s.Env)-1] }()
	var asked sync.WaitGroup // each command retries for some seconds
	asked.Go(func() { s.Refused(harness.ExitUnavailable, "cluster port", "queue", "list", "--url", n.Peer) })
	asked.Go(func() { s.Refused(harness.ExitUnavailable, "cluster port", "send", "jobs", "x", "--url", n.Peer) })
	asked.Go(func() { s.Refused(harness.ExitUnavailable, "fastqueue serve", "queue", "list", "--url", "127.0.0.1:1") })
	asked.Go(func() {
		s.Refused(harness.ExitUnavailable, "Use "+n.URL(), "queue", "list", "--url", strings.Replace(n.URL(), "http:", "https:", 1))
	})
	asked.Wait()
}

// receiveAndDelete receives messages, deletes them by their handles, and runs a worker whose
// command fails.
func receiveAndDelete(s *harness.Shell) {
	s.T.Helper()
	s.OK("send", "jobs", "--attribute", "a=b", "first")
	s.OK("send", "jobs", "second")
	if got := s.OK("receive", "jobs", "--delete"); !strings.Contains(got, "\nattribute a=b\nfirst\n") || strings.Contains(got, "handle") {
		s.T.Errorf("received and deleted: %q", got)
	}
	var got struct{ Messages []client.Delivery }
	if err := json.Unmarshal([]byte(s.OK("receive", "jobs", "-o", "json")), &got); err != nil || len(got.Messages) != 1 || got.Messages[0].Body != "second" {
		s.T.Fatalf("received %+v, %v", got, err)
	}
	handle := got.Messages[0].ReceiptHandle
	s.Refused(harness.ExitPartly, client.CodeMessageNotFound, "delete", "jobs", handle, strings.Repeat("A", len(handle)))
	s.Refused(harness.ExitNotFound, client.CodeMessageNotFound, "delete", "jobs", handle)
	s.OK("send", "jobs", "fails")
	s.Refused(harness.ExitFailed, "1 of 1 commands failed", "receive", "jobs", "--exec", "exit 3")
	s.OK("queue", "purge", "jobs", "--yes")
	if got := s.Run("", "receive", "jobs"); got.Code != 0 || got.Stdout != "" || !strings.Contains(got.Stderr, "No message") {
		s.T.Errorf("receive from an empty queue: %+v", got)
	}
}

// useAnAPIKey creates an admin who creates an API key, uses the key, and deletes both.
func useAnAPIKey(s *harness.Shell) {
	s.T.Helper()
	password := s.File("ada", "battery staple correct horse\n")
	s.OK("auth", "create", "ada", "--can", "admin", "--new-password-file", password)
	ada := []string{"--username", "ada", "--password-file", password}
	created := s.Run("", append([]string{"auth", "api-key", "create", "ci", "--can", "look *", "--expires-in-days", "9"}, ada...)...)
	if created.Code != 0 || !strings.Contains(created.Stderr, "The API key ci, ID ") {
		s.T.Fatalf("API key: %+v", created)
	}
	key := s.File("key", created.Stdout)
	s.OK("queue", "list", "--api-key-file", key)
	s.Refused(harness.ExitDenied, "forbidden", "auth", "api-key", "create", "more", "--can", "look *", "--api-key-file", key)
	var list struct {
		Keys []admin.APIKey `json:"api_keys"`
	}
	if err := json.Unmarshal([]byte(s.OK("auth", "api-key", "list", "--created-by", "ada", "-o", "json")), &list); err != nil || len(list.Keys) != 1 || list.Keys[0].Name != "ci" {
		s.T.Fatalf("keys %+v, %v", list, err)
	}
	if users := s.OK("auth", "list"); !strings.Contains(users, "ada") || !strings.Contains(users, "admin") {
		s.T.Errorf("users %q", users)
	}
	s.OK("auth", "api-key", "delete", list.Keys[0].ID)
	s.Refused(harness.ExitDenied, "unauthenticated", "queue", "list", "--api-key-file", key)
	changed := s.File("new", "staple horse battery correct\n")
	s.OK("auth", "change-password", "ada", "--password-file", password, "--new-password-file", changed)
	s.Refused(harness.ExitDenied, "invalid_credentials", append([]string{"queue", "list"}, ada...)...)
	s.OK("auth", "delete", "ada")
}
