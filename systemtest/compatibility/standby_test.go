//go:build system

package compatibility

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The first site is lost before the upgrade, so today's program restores a standby of the release.
func TestSystemRestoreStandby(t *testing.T) {
	t.Parallel()
	eachLogStore(t, func(t *testing.T, logStore string) {
		commit := fullReleaseFrom(t, release.Level3)
		old := startReleased(t, commit, 1, "--log-store="+logStore)
		old.addStandby()
		s := old.newStock("copied")
		before := old.contents()
		old.waitStandby()
		old.kill(old.All()...)
		restore(s, before, old.standby.DataDir, logStore)
	})
}

// The release has switched to its standby, and the new cluster is still paused at the upgrade.
func TestSystemPausedClusterStaysPaused(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level3)
	today, old := harness.Program(t), startReleased(t, commit, 1)
	old.addStandby()
	s := old.newStock("paused")
	old.waitStandby()
	old.kill(old.All()...)

	c := newCluster(t, old.Binary, 1)
	c.origin = commit
	n := c.Nodes[0]
	output(t, "", old.Binary, "restore", old.standby.DataDir, "--paused",
		"--data-dir", n.DataDir, "--node-name", n.Name)
	must(t, c.Open(t.Context()))
	c.stop(n)
	c.shortenLevelDelay()
	c.start(today, n)
	c.waitLevel(fsm.MaxLevel)

	s.c, s.api = c, c.admin()
	s.receiveNothing("order", "the cluster is paused")
	equal(t, "the cluster was paused", get(s.api.ResumeCluster(t.Context()))(t), true)
	s.useRestored()
}

// addStandby starts a standby with the cluster's first program. It serves no clients, so it is
// not among c.Nodes.
func (c *cluster) addStandby() {
	c.t.Helper()
	c.standby = get(c.Add(append(slices.Clone(c.Nodes[0].Flags), "--standby")...))(c.t)
	c.Drop(c.standby)
	must(c.t, c.standby.Start())
	must(c.t, c.standby.Process().WaitOutput(c.t.Context(), "joined"))
	c.waitStandby()
}

// installOnStandby restarts the standby with a program, if the cluster has a standby.
func (c *cluster) installOnStandby(program string) {
	c.t.Helper()
	if c.standby == nil {
		return
	}
	c.waitStandby()
	c.stop(c.standby)
	c.standby.Binary = program
	must(c.t, c.standby.Start())
	c.waitStandby()
}

// waitStandby waits until the standby has applied all that the voters had applied at the call.
func (c *cluster) waitStandby() {
	c.t.Helper()
	ctx, api := c.t.Context(), c.admin()
	var applied uint64
	for _, m := range get(api.ClusterNow(ctx))(c.t).Members {
		applied = max(applied, m.AppliedIndex)
	}
	follows := func(m client.Member) bool {
		return m.Standby && !m.Voter && m.Up && m.AppliedIndex >= applied
	}
	must(c.t, nodes.Until(ctx, nodes.CatchUpTimeout, "the standby follows", func() error {
		view, err := api.ClusterNow(ctx)
		if err == nil && !slices.ContainsFunc(view.Members, follows) {
			err = fmt.Errorf("it lacks log entry %d: %s", applied, view.Summary)
		}
		return err
	}))
}
