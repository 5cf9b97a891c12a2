//go:build system

package relay

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemRelayExpressGuide follows docs/app-express.md from its files to a graceful shutdown.
func TestSystemRelayExpressGuide(t *testing.T) {
	t.Parallel()
	db, r, dir := harness.StartPostgres(t), harness.NewReader(t), installProject(t, "express")
	address := fixture.FreeAddress(t)
	host, port, err := net.SplitHostPort(address)
	must(t, err)
	r.Env = append(r.Env, "DATABASE_URL="+db.URL(), "HOST="+host, "PORT="+port,
		"PATH="+db.Bin+":"+os.Getenv("PATH"))
	inProject := "cd '" + dir + "'\n"

	var commands [][]string
	for _, block := range harness.BlocksOf(t, "docs/app-express.md") {
		if block.Language == "sh" {
			commands = append(commands, strings.Split(block.Text, "\n"))
			continue
		}
		if block.Language == "ts" { // TestSystemRelayNestJSGuide runs these
			continue
		}
		name := strings.Fields(block.Text)[1] // each file begins with a comment that names it
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(block.Text), 0o644))
	}
	if len(commands) != 2 || len(commands[1]) != 2 {
		t.Fatalf("the commands are %q, want the setup, and then the server and the relay", commands)
	}
	for _, line := range commands[0] {
		if !strings.HasPrefix(line, "npm install ") { // the pinned versions are installed
			r.Bash(inProject + line)
		}
	}
	r.Bash(inProject + "FASTQUEUE_URL=http://" + address + " node_modules/.bin/vitest run") // no node

	start := func(name, line string) *harness.Process {
		return harness.StartProcess(t, name, "bash", r.Env, []string{"-euc", inProject + "exec " + line})
	}
	post := func(path string) string { return r.Bash("curl -fsS -m 60 -X POST " + address + path) }
	server := start("server", commands[1][0])
	server.Says("working on")
	post("/users/ada")
	server.Says("welcome, ada")
	r.Compare(post("/orders"), `{"id":1}`)
	db.Await(countRows, "1")
	start("relay", commands[1][1])
	server.Says(`"order":{"id":1},"msg":"receipt"`)
	db.Await(countRows, "0")

	server.MustSignal(syscall.SIGTERM)
	if code := server.MustWait(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}
