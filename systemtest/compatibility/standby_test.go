//go:build system

package compatibility

import (
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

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

// installOnStandby restarts the standby with a program.
func (c *cluster) installOnStandby(program string) {
	c.t.Helper()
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
	for _, m := range get(admin.New(api).ClusterNow(ctx))(c.t).Members {
		applied = max(applied, m.AppliedIndex)
	}
	follows := func(m admin.Member) bool {
		return m.Standby && !m.Voter && m.Up && m.AppliedIndex >= applied
	}
	must(c.t, nodes.Until(ctx, nodes.CatchUpTimeout, "the standby follows", func() error {
		view, err := admin.New(api).ClusterNow(ctx)
		if err == nil && !slices.ContainsFunc(view.Members, follows) {
			err = fmt.Errorf("it lacks log entry %d: %s", applied, view.Summary)
		}
		return err
	}))
}
