//go:build system

package cluster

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
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// newStandby prepares a standby, which is not started and is none of c.nodes.
func newStandby(c *harness.Cluster, flags ...string) *harness.Node {
	n, err := c.Add(append(flags, "--standby")...)
	must(c.T, err)
	c.Drop(n)
	return &harness.Node{Node: n, Cluster: c}
}

// summarySays waits until the summary of the first node contains a text.
func summarySays(c *harness.Cluster, text string) {
	c.T.Helper()
	harness.Eventually(c.T, "the summary has "+text, func() error {
		v, err := c.Members[0].View(c.T.Context())
		if err == nil && !strings.Contains(v.Summary, text) {
			err = fmt.Errorf("it is %q", v.Summary)
		}
		return err
	})
}

// TestSystemStandbyWithFullDisk has one voter, so any write that waited for the standby would fail.
func TestSystemStandbyWithFullDisk(t *testing.T) {
	t.Parallel()
	disk := harness.MountDisk(t, tinyDisk)
	c := harness.StartCluster(t, 1)
	c.MustCreateQueue("big", time.Second)
	standby := newStandby(c, "--disk-reserve", tinyReserve, "--segment-bytes", "4MiB")
	standby.DataDir = filepath.Join(disk, "data")
	standby.MustStart()
	standby.CurrentProcess().Says("joined")
	filler := filepath.Join(disk, "filler")
	fill(t, filler)
	sendUntil(c, func() bool { return !standby.Running() })
	if code := standby.Wait(); code != cluster.ExitStorage {
		t.Fatalf("ended with code %d, want %d", code, cluster.ExitStorage)
	}
	startOnFullDisk(standby)
	summarySays(c, "The standby n1 is down.")
	_, err := c.Client(0).Send(t.Context(), "big", client.Message{Body: "without the standby"})
	must(t, err)
	must(t, os.Remove(filler))
	standby.CurrentProcess().Says("joined")
	summarySays(c, "The standby n1 is less than a second behind.")
}

// upgradeWithOldStandby upgrades only the voter. The standby holds the level back while it runs, and cannot follow after the level has risen.
func upgradeWithOldStandby(t *testing.T, next string) {
	c := harness.StartCluster(t, 1, "--level-delay=3s")
	voter, standby := c.Members[0], newStandby(c)
	standby.MustStart()
	standby.CurrentProcess().Says("joined")
	voter.MustKill()
	voter.Binary = next
	voter.MustStart()
	summarySays(c, "New features start 3s after n1 is upgraded.")
	standby.MustKill()
	(&upgradeTest{Cluster: c}).waitLevel(fsm.MaxLevel + 1)
	standby.MustStart()
	if code := standby.Wait(); code == 0 || !strings.Contains(standby.Process().Output(), "install version v2.0.0") {
		t.Errorf("the old standby ended with code %d:\n%s", code, standby.Process().LastOutput())
	}
	c.MustCreateQueue("jobs", time.Minute)
	standby.Binary = next
	standby.MustStart()
	standby.CurrentProcess().Says("joined")
	summarySays(c, "The standby n1 is less than a second behind.")
}
