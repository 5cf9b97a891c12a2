package systemtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestFirstMessageInTwoCommands starts a node in an empty directory and runs the commands that it
// prints.
func TestFirstMessageInTwoCommands(t *testing.T) {
	dir := t.TempDir()
	s := &shell{t: t, binary: plainBinary(t), home: t.TempDir(), dir: dir}
	s.env = []string{"XDG_CONFIG_HOME=" + s.home, "FASTQUEUE_HTTP_ADDR=" + freeAddress(t), "FASTQUEUE_CLUSTER_ADDR=" + freeAddress(t)}
	node := startProcess(t, "serve", "sh", s.env, []string{"-c", "cd " + dir + " && exec " + s.binary + " serve"})
	node.says("add a node")

	var typed []string
	for line := range strings.Lines(node.Output()) {
		if command, found := strings.CutPrefix(strings.TrimSpace(line), s.binary+" "); found {
			typed = append(typed, command)
		}
	}
	if len(typed) != 3 || !strings.HasPrefix(typed[0], "send jobs hello --create") || !strings.HasPrefix(typed[1], "receive jobs --delete") {
		t.Fatalf("serve printed the commands %q", typed)
	}
	s.ok(strings.Fields(typed[0])...)
	if got := s.ok(strings.Fields(typed[1])...); !strings.Contains(got, "\nhello\n") {
		t.Errorf("received %q, want hello", got)
	}
	s.refused(exitDenied, "give it with --url", "queue", "list")
	_, address, _ := strings.Cut(typed[1], "--url ")
	s.env = append(s.env, "FASTQUEUE_URL="+address)
	createByTwoSenders(s)
	if got := s.ok("config", "show", "queue", "list"); !strings.Contains(got, "Credentials: user admin with the password of fastqueue-data/admin-password\n") {
		t.Errorf("config show printed %q", got)
	}

	changePasswordOfAdmin(s)
	must(t, node.Kill())
	s.refused(exitUnavailable, "start one with `fastqueue serve`", "queue", "list")
}

// createByTwoSenders lets two processes create the same queue.
func createByTwoSenders(s *shell) {
	s.t.Helper()
	done := make(chan said)
	for range 2 {
		go func() { done <- s.run("a\nb\n", "send", "lines", "--lines", "--create") }()
	}
	for range 2 {
		if got := <-done; got.code != 0 || len(strings.Fields(got.stdout)) != 2 {
			s.t.Errorf("two lines sent to a new queue: %+v", got)
		}
	}
	s.ok("receive", "new", "--create")
	s.ok("queue", "show", "new")
}

// changePasswordOfAdmin checks that a command renames the outdated file with the password.
func changePasswordOfAdmin(s *shell) {
	s.t.Helper()
	password := filepath.Join(s.dir, defaultDataDir, adminPasswordFile)
	s.ok("auth", "change-password", "admin", "--password-file", password, "--new-password-file", s.file("new", "correct horse battery staple\n"))
	s.refused(exitDenied, "is now admin-password.old: log in with `fastqueue auth login admin`", "queue", "list")
	s.refused(exitDenied, "not logged in", "queue", "list")
	must(s.t, os.Rename(password+".old", password))
}
