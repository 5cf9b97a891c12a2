//go:build system

package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// codeIn returns the code blocks of a page that have this language.
func codeIn(t *testing.T, page, language string) (blocks []string) {
	t.Helper()
	for _, b := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(fixture.RepositoryFile(t, page), -1) {
		blocks = append(blocks, b[1])
	}
	return blocks
}

// TestSystemFirstWorkers runs the shell worker of docs/workers.md, and the programs and tests of docs/go.md. Each worker gets one
// message that succeeds and one that fails until it is dead, and then a job of the producer. Then it must stop.
func TestSystemFirstWorkers(t *testing.T) {
	c := startCluster(t, 1)
	commands := func(text string) string {
		t.Helper()
		for _, b := range codeIn(t, "docs/workers.md", "sh") {
			if strings.Contains(b, text) {
				return strings.ReplaceAll(b, "http://127.0.0.1:9080", c.nodes[0].URL())
			}
		}
		t.Fatalf("docs/workers.md has no commands with %q", text)
		return ""
	}
	prepare, send, script, receive := commands("WORKER_KEY=$("), commands("send emails nobody"), commands("address=$(cat)"), commands("sh send-email.sh")
	programs := codeIn(t, "docs/go.md", "go")
	if len(programs) != 4 {
		t.Fatalf("docs/go.md has other programs: %q", programs)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"send-email.sh": script, "main.go": programs[0], "send.go": programs[1], "main_test.go": programs[2], "typed_test.go": programs[3],
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	s := newShell(t, c.nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	s.env = append(s.env, "PATH="+filepath.Dir(s.binary)+":"+os.Getenv("PATH"))
	bash := func(commands string) string {
		t.Helper()
		cmd := exec.Command("bash", "-euc", commands)
		cmd.Env = append(os.Environ(), s.env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", commands, err, out)
		}
		return string(out)
	}
	lines := strings.Fields(bash(prepare + "echo $WORKER_KEY"))
	s.env = append(s.env, "WORKER_KEY="+lines[len(lines)-1])
	const withKey = "FASTQUEUE_API_KEY=$WORKER_KEY "
	bash("go build -o " + dir + "/worker " + dir + "/main.go")
	for i, command := range []string{strings.Replace(receive, "fastqueue", "exec fastqueue", 1), withKey + "exec ./worker"} {
		bash(send)
		worker := startProcess(t, fmt.Sprintf("worker %d", i+1), "bash", s.env, []string{"-euc", "cd " + dir + "; " + command})
		worker.says("email to ada@example.com")
		eventually(t, "the other message is dead", func() error {
			q, err := c.client(0).Queue(t.Context(), "emails")
			if want := int64(i + 1); err == nil && (q.Dead != want || q.MessageCount != want) {
				err = fmt.Errorf("%d messages, %d of them dead, want %d", q.MessageCount, q.Dead, want)
			}
			return err
		})
		if out := bash("FASTQUEUE_URL=" + c.nodes[0].URL() + " " + withKey + "go run " + dir + "/send.go"); !strings.Contains(out, "the job is done") {
			t.Errorf("the producer prints %q", out)
		}
		worker.says("email to grace@example.com")
		worker.signal(syscall.SIGTERM)
		if code := worker.wait(); code != 0 {
			t.Errorf("%s: exit code %d", command, code)
		}
	}
	if out := bash("go test -v " + dir + "/main.go " + dir + "/*_test.go"); strings.Count(out, "--- PASS") != 2 {
		t.Errorf("the tests print %q", out)
	}
}
