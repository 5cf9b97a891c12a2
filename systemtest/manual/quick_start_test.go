package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestFirstMessageInTwoCommands starts a node in an empty directory and runs the commands that it
// prints.
func TestFirstMessageInTwoCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := &harness.Shell{T: t, Binary: harness.Program(t), Home: t.TempDir(), Dir: dir}
	s.Env = fixture.HomeEnv(s.Home, "FASTQUEUE_HTTP_ADDR="+fixture.FreeAddress(t), "FASTQUEUE_CLUSTER_ADDR="+fixture.FreeAddress(t))
	node := harness.StartProcess(t, "serve", "sh", s.Env, []string{"-c", "cd " + dir + " && exec " + s.Binary + " serve"})
	node.Says("add a node")

	var typed []string
	for line := range strings.Lines(node.Output()) {
		if command, found := strings.CutPrefix(strings.TrimSpace(line), s.Binary+" "); found {
			typed = append(typed, command)
		}
	}
	if len(typed) != 3 || !strings.HasPrefix(typed[0], "send jobs hello --create") || !strings.HasPrefix(typed[1], "receive jobs --delete") {
		t.Fatalf("serve printed the commands %q", typed)
	}
	s.OK(strings.Fields(typed[0])...)
	if got := s.OK(strings.Fields(typed[1])...); !strings.Contains(got, "\nhello\n") {
		t.Errorf("received %q, want hello", got)
	}
	s.Refused(harness.ExitDenied, "give it with --url", "queue", "list")
	_, address, _ := strings.Cut(typed[1], "--url ")
	s.Env = append(s.Env, "FASTQUEUE_URL="+address)
	createByTwoSenders(s)
	if got := s.OK("config", "show", "queue", "list"); !strings.Contains(got, "Credentials: user admin with the password of fastqueue-data/admin-password\n") {
		t.Errorf("config show printed %q", got)
	}

	changePasswordOfAdmin(s)
	must(t, node.Kill())
	s.Refused(harness.ExitUnavailable, "start one with `fastqueue serve`", "queue", "list")
}

// createByTwoSenders lets two processes create the same queue.
func createByTwoSenders(s *harness.Shell) {
	s.T.Helper()
	done := make(chan harness.CommandResult)
	for range 2 {
		go func() { done <- s.Run("a\nb\n", "send", "lines", "--lines", "--create") }()
	}
	for range 2 {
		if got := <-done; got.Code != 0 || len(strings.Fields(got.Stdout)) != 2 {
			s.T.Errorf("two lines sent to a new queue: %+v", got)
		}
	}
	s.OK("receive", "new", "--create")
	s.OK("queue", "show", "new")
}

// changePasswordOfAdmin checks that a command renames the outdated file with the password.
func changePasswordOfAdmin(s *harness.Shell) {
	s.T.Helper()
	password := filepath.Join(s.Dir, harness.DefaultDataDir, harness.AdminPasswordFile)
	s.OK("auth", "change-password", "admin", "--password-file", password, "--new-password-file", s.File("new", "correct horse battery staple\n"))
	s.Refused(harness.ExitDenied, "is now admin-password.old: log in with `fastqueue auth login admin`", "queue", "list")
	s.Refused(harness.ExitDenied, "not logged in", "queue", "list")
	must(s.T, os.Rename(password+".old", password))
}
