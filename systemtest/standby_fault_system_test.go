//go:build system

package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster"
)

// newStandby prepares a standby, which is not started and is none of c.nodes.
func (c *testCluster) newStandby(flags ...string) *testNode {
	n, err := c.Add(append(flags, "--standby")...)
	must(c.t, err)
	c.Drop(n)
	return &testNode{n, c}
}

// summarySays waits until the summary of the first node contains a text.
func (c *testCluster) summarySays(text string) {
	c.t.Helper()
	eventually(c.t, "the summary has "+text, func() error {
		v, err := c.nodes[0].View(c.t.Context())
		if err == nil && !strings.Contains(v.Summary, text) {
			err = fmt.Errorf("it is %q", v.Summary)
		}
		return err
	})
}

// TestSystemStandbyWithFullDisk has one voter, so any write that waited for the standby would fail.
func TestSystemStandbyWithFullDisk(t *testing.T) {
	disk := mountDisk(t, tinyDisk)
	c := startCluster(t, 1)
	c.createQueue("big", time.Second)
	standby := c.newStandby("--disk-reserve", tinyReserve, "--segment-bytes", "4MiB")
	standby.DataDir = filepath.Join(disk, "data")
	standby.start()
	standby.life().says("joined")
	filler := filepath.Join(disk, "filler")
	fill(t, filler)
	c.sendUntil(func() bool { return !standby.Running() })
	if code := standby.wait(); code != cluster.ExitStorage {
		t.Fatalf("ended with code %d, want %d", code, cluster.ExitStorage)
	}
	standby.startOnFullDisk()
	c.summarySays("The standby n1 is down.")
	_, err := c.client(0).Send(t.Context(), "big", client.Message{Body: "without the standby"})
	must(t, err)
	must(t, os.Remove(filler))
	standby.life().says("joined")
	c.summarySays("The standby n1 is less than a second behind.")
}
