package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// After a crash, only the log has the last timestamps. A leader that starts before them would stop the time of the state.
func TestLeaderContinuesTimeOfEntriesThatItReplays(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	virtual(t, "wal", 1, func(c *Config) {
		c.Wall = func() time.Time { return time.Now().Round(0).Add(time.Duration(ahead.Load())) }
	}, func(c *virtualCluster) {
		state := filepath.Join(c.nodes[0].dir, stateDir)
		c.stop(0)
		if err := os.CopyFS(state+".flushed", os.DirFS(state)); err != nil {
			c.t.Fatal(err)
		}
		ahead.Store(int64(time.Hour))
		c.start(0)
		c.createQueue(0, "wrong")
		c.stop(0)
		if err := errors.Join(os.RemoveAll(state), os.Rename(state+".flushed", state)); err != nil {
			c.t.Fatal(err)
		}
		ahead.Store(0)
		c.start(0)
		c.createQueue(0, "first")
		before := c.nodes[0].FSM().Now()
		time.Sleep(5 * time.Second)
		c.createQueue(0, "second")
		if passed, v := c.nodes[0].FSM().Now()-before, c.nodes[0].Cluster(); passed < 4_500 || v.TimeAheadMs == 0 {
			c.t.Errorf("in five seconds, %d ms have passed for the state, and the summary is %q", passed, v.Summary)
		}
	})
}

func TestFormatAhead(t *testing.T) {
	for d, want := range map[time.Duration]string{
		61 * time.Second: "1 minute", 90 * time.Minute: "90 minutes", 25 * time.Hour: "25 hours", 72*time.Hour - time.Minute: "3 days",
	} {
		if got := formatAhead(d); got != want {
			t.Errorf("%s is %q, want %q", d, got, want)
		}
	}
}
