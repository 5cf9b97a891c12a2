//go:build system && linux

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	tinyDisk    = "64m"
	tinyReserve = "8MiB"
	bigBody     = 100_000 // bytes, so that a full disk is noticed after a few messages
)

// TestSystemDiskFull fills the disk of one node of three. The node must stop with its exit code.
// After a restart it must wait for free disk space, and then catch up.
func TestSystemDiskFull(t *testing.T) {
	t.Parallel()
	disk := harness.MountDisk(t, tinyDisk)
	c := harness.NewCluster(t, harness.Program(t), 3)
	tiny := c.Members[2]
	tiny.DataDir = filepath.Join(disk, "data")
	tiny.Flags = []string{"--disk-reserve", tinyReserve, "--segment-bytes", "4MiB"} // the log makes its files in advance
	for i, node := range c.Members {
		node.Command = []string{"serve"}
		if i > 0 {
			node.Command = []string{"join", c.Members[0].Peer}
		}
		node.MustStart()
		node.MustWaitReady()
	}
	c.MustWaitVoters(3)
	must(t, c.LogIn(t.Context()))
	c.MustCreateQueue("big", time.Second)
	filler := filepath.Join(disk, "filler")
	fill(t, filler)

	sendUntil(c, func() bool { return !tiny.Running() })
	if code := tiny.Wait(); code != cluster.ExitStorage {
		t.Fatalf("ended with code %d, want %d", code, cluster.ExitStorage)
	}
	before := files(t, tiny.DataDir)
	startOnFullDisk(tiny)
	tiny.MustTerminate()
	if code := tiny.Wait(); code != 0 {
		t.Errorf("asked to stop while it waits, it ended with code %d", code)
	}
	startOnFullDisk(tiny)
	if after := files(t, tiny.DataDir); after != before {
		t.Errorf("while it waits the directory changed from\n%s\nto\n%s", before, after)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	tiny.MustWaitReady()
	// The two others, one of which goes now, are no majority without it.
	c.Members[1].MustKill()
	c.MustWaitLeader()
	if _, err := c.Client(0).Send(t.Context(), "big", client.Message{Body: "with the vote of the tiny disk"}); err != nil {
		t.Errorf("send: %v", err)
	}
}

// startOnFullDisk starts the node, which waits for room and says so.
func startOnFullDisk(n *harness.Node) {
	n.Cluster.T.Helper()
	n.MustStart()
	harness.Eventually(n.Cluster.T, n.Name+" waits for room", func() error {
		status, body, err := n.Get("/readyz")
		if err != nil || status != http.StatusServiceUnavailable || !strings.Contains(body, "disk_full") {
			return fmt.Errorf("%d %s, %v", status, body, err)
		}
		return nil
	})
}

// fill writes a file until the disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, size := range []int{1 << 20, 4 << 10} {
		block := make([]byte, size)
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("filling the disk: %v", err)
		}
	}
}

// sendUntil sends large messages until a condition is true.
func sendUntil(c *harness.Cluster, done func() bool) {
	c.T.Helper()
	body := noise(bigBody)
	api := c.Client(0)
	harness.Eventually(c.T, "enough was sent", func() error {
		if done() {
			return nil
		}
		if _, err := api.Send(c.T.Context(), "big", client.Message{Body: body}); err != nil {
			return err
		}
		return errors.New("not yet")
	})
}

// files lists a directory with the sizes and times of all that is in it.
func files(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		fmt.Fprintln(&list, path, info.Size(), info.ModTime())
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list.String()
}
