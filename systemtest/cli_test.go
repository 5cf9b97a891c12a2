package systemtest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestCommandsFromLoginToLogout(t *testing.T) {
	c := startCluster(t, 1)
	s := newShell(t, c.nodes[0])
	s.refused(exitDenied, "fastqueue auth login", "queue", "list")
	s.refused(exitUsage, "--password-file", "auth", "login", "admin")
	s.refused(exitDenied, "invalid_credentials", "auth", "login", "admin", "--password-file", s.file("wrong", "not the password\n"))
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	for path, want := range map[string]os.FileMode{"": 0o700, loginFile: 0o600} {
		info, err := os.Stat(filepath.Join(s.home, "fastqueue", path))
		if err != nil || info.Mode().Perm() != want {
			t.Errorf("mode of %q: %v, %v; want %v", path, info.Mode(), err, want)
		}
	}
	s.ok("queue", "create", "jobs", "--visibility-timeout", "1m", "--max-length", "5")
	s.refused(exitConflict, "queue_exists", "queue", "create", "jobs")
	s.refused(exitNotFound, "queue_not_found", "queue", "show", "nothing")

	sendInEveryWay(s)
	if all := s.ok("receive", "jobs", "--max", "10", "--exec", `cat; echo " $FASTQUEUE_QUEUE $FASTQUEUE_RECEIVE_COUNT $FASTQUEUE_MESSAGE_ATTRIBUTES"`); !strings.Contains(all,
		"argument jobs 1 {}\n") || !strings.Contains(all, "whole\nfile\n jobs 1 {\"k\":\"v\"}\n") || strings.Count(all, " jobs 1 ") != 5 {
		t.Errorf("five commands printed %q", all)
	}
	var q client.QueueDetails
	if err := json.Unmarshal([]byte(s.ok("queue", "show", "jobs", "-o", "json")), &q); err != nil || q.MessageCount != 0 || q.MaxLength != 5 || q.VisibilityTimeout != 60 {
		t.Errorf("after the worker the queue is %+v, %v", q, err)
	}

	receiveAndDelete(s)
	sendLinesAgain(s)
	askWrongAddresses(s, c.nodes[0])
	useAnAPIKey(s)
	s.refused(exitUsage, "--yes", "queue", "delete", "jobs")
	if got := s.run("jobs\n", "queue", "delete", "jobs"); got.code != 0 {
		t.Errorf("delete confirmed by name: %d %s", got.code, got.stderr)
	}
	s.ok("auth", "logout")
	s.refused(exitDenied, "fastqueue auth login", "queue", "list")
	if b, err := os.ReadFile(filepath.Join(s.home, "fastqueue", loginFile)); err != nil || strings.Contains(string(b), "token") {
		t.Errorf("after logout the file holds %s, %v", b, err)
	}
}

// sendInEveryWay fills the queue, which has room for five messages.
func sendInEveryWay(s *shell) {
	s.t.Helper()
	if id := s.ok("send", "jobs", "argument"); len(strings.Fields(id)) != 1 {
		s.t.Errorf("send printed %q, want an id", id)
	}
	s.ok("send", "jobs", "--attribute", "k=v", "--body-file", s.file("body", "whole\nfile\n"))
	if got := s.run("from stdin", "send", "jobs"); got.code != 0 {
		s.t.Errorf("send from standard input: %d %s", got.code, got.stderr)
	}
	got := s.run("1\n\n2\n3\n4\n", "send", "jobs", "--lines")
	if got.code != exitPartly || len(strings.Fields(got.stdout)) != 2 || !strings.Contains(got.stderr, "queue_full") || !strings.Contains(got.stderr, "line 4") {
		s.t.Errorf("four lines for a queue with room for two: %+v", got)
	}
	s.refused(exitConflict, "queue_full", "send", "jobs", "one more")
	s.refused(exitUsage, "empty", "send", "jobs")
	s.refused(exitUsage, "NAME=VALUE", "send", "jobs", "x", "--attribute", "novalue")
}

// sendLinesAgain repeats a command after the queue was full. It must send the other lines, and none
// twice.
func sendLinesAgain(s *shell) {
	s.t.Helper()
	s.ok("queue", "create", "import", "--max-length", "3")
	lines := s.file("import", "a\nb\nc\nd\ne\n")
	again := func(code, ids int) {
		s.t.Helper()
		got := s.run("", "send", "import", "--lines", "--idempotency-key", "k", "--body-file", lines)
		if got.code != code || len(strings.Fields(got.stdout)) != ids {
			s.t.Errorf("lines sent again: %+v; want code %d and %d ids", got, code, ids)
		}
	}
	again(exitPartly, 3)
	again(exitPartly, 3)
	s.ok("receive", "import", "--delete")
	again(exitPartly, 4)
	s.ok("receive", "import", "--max", "3", "--delete")
	again(0, 5)
	again(0, 5)
	if left := s.ok("receive", "import", "--max", "10", "--delete"); strings.Count(left, "message ") != 1 || !strings.Contains(left, "\ne\n") {
		s.t.Errorf("after all lines were sent, and four received, the queue held %q", left)
	}
}

// askWrongAddresses checks the errors for wrong addresses.
func askWrongAddresses(s *shell, n *testNode) {
	s.t.Helper()
	s.ok("queue", "list", "--url", strings.TrimPrefix(n.URL(), "http://"))
	token := "FASTQUEUE_TOKEN=" + n.c.Token() // the login belongs to the right address
	s.env = append(s.env, token)
	defer func() { s.env = s.env[:len(s.env)-1] }()
	var asked sync.WaitGroup // each command retries for some seconds
	asked.Go(func() { s.refused(exitUnavailable, "cluster port", "queue", "list", "--url", n.Peer) })
	asked.Go(func() { s.refused(exitUnavailable, "cluster port", "send", "jobs", "x", "--url", n.Peer) })
	asked.Go(func() { s.refused(exitUnavailable, "fastqueue serve", "queue", "list", "--url", "127.0.0.1:1") })
	asked.Go(func() {
		s.refused(exitUnavailable, "Use "+n.URL(), "queue", "list", "--url", strings.Replace(n.URL(), "http:", "https:", 1))
	})
	asked.Wait()
}

// receiveAndDelete receives messages, deletes them by their handles, and runs a worker whose
// command fails.
func receiveAndDelete(s *shell) {
	s.t.Helper()
	s.ok("send", "jobs", "--attribute", "a=b", "first")
	s.ok("send", "jobs", "second")
	if got := s.ok("receive", "jobs", "--delete"); !strings.Contains(got, "\nattribute a=b\nfirst\n") || strings.Contains(got, "handle") {
		s.t.Errorf("received and deleted: %q", got)
	}
	var got struct{ Messages []client.Delivery }
	if err := json.Unmarshal([]byte(s.ok("receive", "jobs", "-o", "json")), &got); err != nil || len(got.Messages) != 1 || got.Messages[0].Body != "second" {
		s.t.Fatalf("received %+v, %v", got, err)
	}
	handle := got.Messages[0].ReceiptHandle
	s.refused(exitPartly, client.CodeMessageNotFound, "delete", "jobs", handle, strings.Repeat("A", len(handle)))
	s.refused(exitNotFound, client.CodeMessageNotFound, "delete", "jobs", handle)
	s.ok("send", "jobs", "fails")
	s.refused(exitFailed, "1 of 1 commands failed", "receive", "jobs", "--exec", "exit 3")
	s.ok("queue", "purge", "jobs", "--yes")
	if got := s.run("", "receive", "jobs"); got.code != 0 || got.stdout != "" || !strings.Contains(got.stderr, "No message") {
		s.t.Errorf("receive from an empty queue: %+v", got)
	}
}

// useAnAPIKey creates an admin who creates an API key, uses the key, and deletes both.
func useAnAPIKey(s *shell) {
	s.t.Helper()
	password := s.file("ada", "battery staple correct horse\n")
	s.ok("auth", "create", "ada", "--can", "admin", "--new-password-file", password)
	ada := []string{"--username", "ada", "--password-file", password}
	created := s.run("", append([]string{"auth", "api-key", "create", "ci", "--can", "look *", "--expires-in-days", "9"}, ada...)...)
	if created.code != 0 || !strings.Contains(created.stderr, "The API key ci, ID ") {
		s.t.Fatalf("API key: %+v", created)
	}
	key := s.file("key", created.stdout)
	s.ok("queue", "list", "--api-key-file", key)
	s.refused(exitDenied, "forbidden", "auth", "api-key", "create", "more", "--can", "look *", "--api-key-file", key)
	var list struct {
		Keys []client.APIKey `json:"api_keys"`
	}
	if err := json.Unmarshal([]byte(s.ok("auth", "api-key", "list", "--created-by", "ada", "-o", "json")), &list); err != nil || len(list.Keys) != 1 || list.Keys[0].Name != "ci" {
		s.t.Fatalf("keys %+v, %v", list, err)
	}
	if users := s.ok("auth", "list"); !strings.Contains(users, "ada") || !strings.Contains(users, "admin") {
		s.t.Errorf("users %q", users)
	}
	s.ok("auth", "api-key", "delete", list.Keys[0].ID)
	s.refused(exitDenied, "unauthenticated", "queue", "list", "--api-key-file", key)
	changed := s.file("new", "staple horse battery correct\n")
	s.ok("auth", "change-password", "ada", "--password-file", password, "--new-password-file", changed)
	s.refused(exitDenied, "invalid_credentials", append([]string{"queue", "list"}, ada...)...)
	s.ok("auth", "delete", "ada")
}
