//go:build system

package cluster

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The second node gets a version that does not start. The upgrade must stop there, because the
// third node is needed.
func TestSystemUpgradeKeepsAQuorum(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--drain-time", "1s")
	l := harness.StartLoad(c)
	l.MustWaitAcknowledged(20, 5)
	var upgraded []string
	output := runUpgrade(c, func(host string) {
		node := c.Members[slices.Index([]string{"n1", "n2", "n3"}, host)]
		for _, other := range c.OtherMembers(node) {
			if status, reasons, err := other.Get("/readyz"); status != 200 {
				t.Errorf("%s is restarted while %s is not ready: %s %v", node.Name, other.Name, reasons, err)
			}
		}
		upgraded = append(upgraded, host)
		if host == "n2" {
			node.Flags = append(node.Flags, "--flag-of-another-version")
		}
		node.MustTerminate()
		node.Wait()
		node.MustStart() // like systemctl, it does not wait until the node is ready
	})
	if !slices.Equal(upgraded, []string{"n1", "n2"}) {
		t.Errorf("upgraded %v, want n1 and n2:\n%s", upgraded, output)
	}
	if down := c.Members[1].Name; !strings.Contains(output, down+" does not respond") {
		t.Errorf("the output does not name %s:\n%s", down, output)
	}
	l.MustWaitWriteAfter(time.Now())
	l.MustFinish()
}

// runUpgrade runs the loop of docs/upgrading.md and returns its output. restart replaces the ssh
// command.
func runUpgrade(c *harness.Cluster, restart func(host string)) string {
	t := c.T
	t.Helper()
	loop := regexp.MustCompile(`(?m)^for n in n1 n2 n3; do ssh .*$`).FindString(fixture.RepositoryFile(t, "docs/upgrading.md"))
	if loop == "" {
		t.Fatal("docs/upgrading.md has no loop for upgrades")
	}
	dir := t.TempDir()
	must(t, os.Symlink(c.Binary, filepath.Join(dir, "fastqueue")))
	must(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\necho \"$1\" >"+dir+"/host && read done <"+dir+"/done\n"), 0o700))
	hosts, done := openPipe(t, filepath.Join(dir, "host")), openPipe(t, filepath.Join(dir, "done"))
	go func() {
		for lines := bufio.NewScanner(hosts); lines.Scan(); {
			restart(lines.Text())
			if _, err := done.WriteString("done\n"); err != nil {
				t.Error(err)
			}
		}
	}()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", loop)
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","),
		"FASTQUEUE_TOKEN="+c.Token(), "FASTQUEUE_TIMEOUT=8s", "XDG_CONFIG_HOME="+filepath.Join(dir, "config"))
	cmd.SysProcAttr = nodes.DiesWithParent()
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v", loop, err)
	}
	return string(output)
}

// openPipe creates a named pipe and opens both ends, so that neither side blocks.
func openPipe(t *testing.T, path string) *os.File {
	t.Helper()
	must(t, syscall.Mkfifo(path, 0o600))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	t.Cleanup(func() { must(t, f.Close()) })
	return f
}
