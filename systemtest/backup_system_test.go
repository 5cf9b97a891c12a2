//go:build system

package systemtest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// restoredContent is the output of "restore --check".
type restoredContent struct {
	Term, Entry, Queues, Ready, Leased, Delayed, Dead, Users uint64
}

// checkSource returns what "restore --check" prints.
func (c *testCluster) checkSource(source string) (content restoredContent) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.mustRun("restore", source, "--check", "-o", "json")), &content))
	return content
}

// TestSystemQuickClusterThatLostTwoDisks follows "Two of three nodes are lost" in docs/operations.md. All nodes are killed during
// sends, and only the disk with the highest entry is left.
func TestSystemQuickClusterThatLostTwoDisks(t *testing.T) {
	c := startPeers(t, 3)
	c.createQueue("jobs", time.Minute)
	var all sync.WaitGroup
	var confirmed [8]int
	var sent atomic.Int64
	for i := range confirmed {
		api := c.client(i)
		all.Go(func() {
			for confirmed[i] < 10_000 {
				if _, err := api.Send(t.Context(), "jobs", client.Message{Body: fmt.Sprint(i, " ", confirmed[i])}); err != nil {
					return
				}
				confirmed[i]++
				sent.Add(1)
			}
		})
	}
	eventually(t, "a thousand messages", func() error {
		if n := sent.Load(); n < 1_000 {
			return fmt.Errorf("%d messages", n)
		}
		return nil
	})
	for _, n := range c.nodes {
		n.kill()
	}
	all.Wait()
	best, highest := c.nodes[0], restoredContent{}
	for _, n := range c.nodes {
		if found := c.checkSource(n.DataDir); found.Term > highest.Term || found.Term == highest.Term && found.Entry > highest.Entry {
			best, highest = n, found
		}
	}
	old := filepath.Join(t.TempDir(), "old")
	must(t, os.Rename(best.DataDir, old))
	for _, n := range c.others(best) {
		must(t, os.RemoveAll(n.DataDir))
	}
	began := time.Now()
	if _, says, code := runProgram(t, c.Binary, testEnv(), "", "restore", old, "--data-dir", best.DataDir); code != 0 {
		t.Fatalf("restore ended with code %d: %s", code, says)
	}
	best.start()
	for _, n := range c.others(best) {
		n.start()
	}
	for _, n := range c.nodes {
		n.waitReady()
	}
	t.Logf("three nodes work again after %s", time.Since(began))
	api := c.newClient(client.Config{URLs: c.URLs(0), Username: adminName, Password: testPassword})
	received := map[string]bool{}
	for {
		got, err := api.Receive(t.Context(), "jobs", client.ReceiveOptions{Max: 1000})
		must(t, err)
		if len(got) == 0 {
			break
		}
		for _, m := range got {
			received[m.Body] = true
		}
	}
	for i, n := range confirmed {
		for k := range n {
			if !received[fmt.Sprint(i, " ", k)] {
				t.Errorf("the confirmed message %d of sender %d is lost", k, i)
			}
		}
	}
}

// TestSystemKilledBackupsAndRestores kills a restore and the source of a backup at different moments.
func TestSystemKilledBackupsAndRestores(t *testing.T) {
	c := startCluster(t, 1)
	c.createQueue("jobs", time.Minute)
	body := strings.Repeat("x", 100_000)
	for range 100 {
		_, err := c.client(0).Send(t.Context(), "jobs", client.Message{Body: body})
		must(t, err)
	}
	backup := filepath.Join(t.TempDir(), "cluster.fqb")
	c.mustRun("backup", backup)
	for delay := time.Duration(0); delay < 300*time.Millisecond; delay += 20 * time.Millisecond {
		dir := filepath.Join(t.TempDir(), "data")
		restore := func() *exec.Cmd { return exec.Command(c.Binary, "restore", backup, "--data-dir", dir) }
		killed := restore()
		must(t, killed.Start())
		time.AfterFunc(delay, func() { _ = killed.Process.Kill() })
		if killed.Wait() != nil {
			_, noMarker := os.Stat(filepath.Join(dir, "unfinished-restore"))
			// A restore that was killed just before its exit has finished, so the next one finds the directory in use.
			if out, err := restore().CombinedOutput(); err != nil && (noMarker == nil || !strings.Contains(string(out), "is not empty")) {
				t.Fatalf("killed after %s, the second restore says %s", delay, out)
			}
		}
		if found := c.checkSource(dir); found.Ready != 100 {
			t.Errorf("killed after %s, the data directory has %+v", delay, found)
		}
	}
	for delay := time.Duration(0); delay < 100*time.Millisecond; delay += 20 * time.Millisecond {
		file := filepath.Join(t.TempDir(), "cluster.fqb")
		n := c.nodes[0]
		killer := time.AfterFunc(delay, func() { _ = n.Kill() })
		_, says, code := c.run("", "backup", file)
		if killer.Stop() {
			n.kill()
		}
		if code == 0 {
			c.checkSource(file)
		} else if left, err := os.ReadDir(filepath.Dir(file)); err != nil || len(left) > 0 {
			t.Errorf("the source was killed after %s, and these files are left: %v, %v; %s", delay, left, err, says)
		}
		n.start()
		n.waitReady()
	}
}
