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
	"github.com/fastqueue/fastqueue/fsm"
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

// upgradeWithOldStandby upgrades only the voter. The standby holds the level back while it runs, and cannot follow after the level has risen.
func upgradeWithOldStandby(t *testing.T, next string) {
	c := startCluster(t, 1, "--level-delay=3s")
	voter, standby := c.nodes[0], c.newStandby()
	standby.start()
	standby.life().says("joined")
	voter.kill()
	voter.Binary = next
	voter.start()
	c.summarySays("New features start 3s after n1 is upgraded.")
	standby.kill()
	(&upgradeTest{testCluster: c}).waitLevel(fsm.MaxLevel + 1)
	standby.start()
	if code := standby.wait(); code == 0 || !strings.Contains(standby.Process().Output(), "install version v2.0.0") {
		t.Errorf("the old standby ended with code %d:\n%s", code, standby.Process().LastOutput())
	}
	c.createQueue("jobs", time.Minute)
	standby.Binary = next
	standby.start()
	standby.life().says("joined")
	c.summarySays("The standby n1 is less than a second behind.")
}
