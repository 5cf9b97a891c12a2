//go:build system

package cluster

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
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// restoredContent is the output of "restore --check".
type restoredContent struct {
	Term, Entry, Queues, Ready, Leased, Delayed, Dead, Users uint64
}

// checkSource returns what "restore --check" prints.
func checkSource(c *harness.Cluster, source string) (content restoredContent) {
	c.T.Helper()
	must(c.T, json.Unmarshal([]byte(c.MustRun("restore", source, "--check", "-o", "json")), &content))
	return content
}

// TestSystemQuickClusterThatLostTwoDisks follows "Two of three nodes are lost" in docs/operations.md. All nodes are killed during
// sends, and only the disk with the highest entry is left.
func TestSystemQuickClusterThatLostTwoDisks(t *testing.T) {
	t.Parallel()
	c := harness.StartPeers(t, 3)
	c.MustCreateQueue("jobs", time.Minute)
	var all sync.WaitGroup
	var confirmed [8]int
	var sent atomic.Int64
	for i := range confirmed {
		api := c.Client(i)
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
	harness.Eventually(t, "a thousand messages", func() error {
		if n := sent.Load(); n < 1_000 {
			return fmt.Errorf("%d messages", n)
		}
		return nil
	})
	for _, n := range c.Members {
		n.MustKill()
	}
	all.Wait()
	best, highest := c.Members[0], restoredContent{}
	for _, n := range c.Members {
		if found := checkSource(c, n.DataDir); found.Term > highest.Term || found.Term == highest.Term && found.Entry > highest.Entry {
			best, highest = n, found
		}
	}
	old := filepath.Join(t.TempDir(), "old")
	must(t, os.Rename(best.DataDir, old))
	for _, n := range c.OtherMembers(best) {
		must(t, os.RemoveAll(n.DataDir))
	}
	began := time.Now()
	if _, says, code := harness.RunProgram(t, c.Binary, harness.Environment(), "", "restore", old, "--data-dir", best.DataDir); code != 0 {
		t.Fatalf("restore ended with code %d: %s", code, says)
	}
	best.MustStart()
	for _, n := range c.OtherMembers(best) {
		n.MustStart()
	}
	for _, n := range c.Members {
		n.MustWaitReady()
	}
	t.Logf("three nodes work again after %s", time.Since(began))
	api := c.MustNewClient(client.Config{URLs: c.URLs(0), Username: harness.AdminName, Password: harness.AdminPassword})
	if wasPaused, err := admin.New(api).ResumeCluster(t.Context()); err != nil || !wasPaused {
		t.Fatalf("the restored cluster was not paused: %v", err)
	}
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
	t.Parallel()
	c := harness.StartCluster(t, 1)
	c.MustCreateQueue("jobs", time.Minute)
	body := strings.Repeat("x", 100_000)
	for range 100 {
		_, err := c.Client(0).Send(t.Context(), "jobs", client.Message{Body: body})
		must(t, err)
	}
	backup := filepath.Join(t.TempDir(), "cluster.fqb")
	c.MustRun("backup", backup)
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
		if found := checkSource(c, dir); found.Ready != 100 {
			t.Errorf("killed after %s, the data directory has %+v", delay, found)
		}
	}
	for delay := time.Duration(0); delay < 100*time.Millisecond; delay += 20 * time.Millisecond {
		file := filepath.Join(t.TempDir(), "cluster.fqb")
		n := c.Members[0]
		killer := time.AfterFunc(delay, func() { _ = n.Kill() })
		_, says, code := c.Run("", "backup", file)
		if killer.Stop() {
			n.MustKill()
		}
		if code == 0 {
			checkSource(c, file)
		} else if left, err := os.ReadDir(filepath.Dir(file)); err != nil || len(left) > 0 {
			t.Errorf("the source was killed after %s, and these files are left: %v, %v; %s", delay, left, err, says)
		}
		n.MustStart()
		n.MustWaitReady()
	}
}
