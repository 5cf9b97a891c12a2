//go:build long

package cluster

import (
	"testing"
)

// The leader crashes at every step of a membership change. The cluster must complete the change,
// agree on one configuration, and store each acknowledged message once.
func TestLeaderCrashDuringMembershipChange(t *testing.T) {
	t.Parallel()
	for what, change := range memberChanges { // TestSystemLeaderCrashDuringMembershipChange tries all steps
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			if change.nodes == 4 {
				change.play(t, "bolt", change.steps[len(change.steps)-1], dies)
			} else {
				change.play(t, "wal", change.steps[0], diesUnheard)
			}
		})
	}
}

// A node crashes while it joins, and starts again with the same disk. It must become a member. If
// it does not know that it was admitted, it replaces its earlier entry.
func TestJoiningNodeCrash(t *testing.T) { // TestSystemJoiningNodeCrash tries all steps
	t.Parallel()
	joiningNodeDies(t, "admitted", "promote")
}
