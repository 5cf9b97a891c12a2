package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
)

// Applying takes no virtual time, so this test uses the real clock.
func TestWorkReachesTheDiskWithoutASnapshot(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, func(c *Config) { c.FlushAfter = time.Nanosecond })
	c.createQueue(0, "q")
	applied := c.nodes[0].FSM().Applied()
	eventually(t, "a crash would need no replay", func() bool {
		if c.nodes[0].FSM().Store().Stats().Flushes == 0 {
			return false
		}
		crashed := t.TempDir()
		if os.CopyFS(crashed, os.DirFS(filepath.Join(c.nodes[0].dir, stateDir))) != nil {
			return false
		}
		stored, _, err := fsm.StoredMarks(crashed, fsm.Options{Fatal: func(error) {}})
		return err == nil && stored.Index >= applied
	})
}
