//go:build long

package fsm

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"
)

// TestStateMachineMatchesModel applies random entries to a simple model and to several replicas, with random budgets. The replicas
// have other caches, blocks and batches, and they restart, crash, flush and install snapshots. All results, hashes and states must be
// equal. Each round begins with two witnesses, which need no model. A longer run:
//
//	go test -tags long ./fsm -run MatchesModel -model-seeds 1000 -timeout 24h
func TestStateMachineMatchesModel(t *testing.T) {
	fewerChecks(t, 15)
	checkModelSeeds(t, modelRound)
}

// TestEachEntryMatchesModel leaves out restarts and whole states, so it reaches rare results in a fraction of the time.
func TestEachEntryMatchesModel(t *testing.T) {
	if *modelSeeds == 0 {
		t.Skip("needs -model-seeds")
	}
	fewerChecks(t, 15)
	checkModelSeeds(t, func(t *rapid.T) {
		c := newComparison(t, 0)
		o := drawOptions(t, vfs.NewMem(), c.model.budget)
		o.caches = defaultCaches
		r := &modelReplica{FSM: mustOpen(t, o)}
		defer r.Close()
		actions := c.logActions()
		actions[""] = func(t *rapid.T) { c.handEach(t, r) }
		t.Repeat(actions)
	})
}
