//go:build long

package fsm

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestFeaturesMeet runs the actions of the model test with a fixed seed and without replicas, which
// take most of the time. With -v, it lists the rarest cases.
func TestFeaturesMeet(t *testing.T) {
	setFlag(t, "rapid.seed", 1)
	setFlag(t, "rapid.checks", 300)
	reached := requiredCases(t)
	rapid.Check(t, func(t *rapid.T) {
		c := newComparison(t, 0)
		c.model.reach = reached
		actions := c.logActions()
		for _, name := range rapid.Permutation(sortedKeys(actions)).Draw(t, "actions") {
			actions[name](t)
		}
	})
	reached.dropImpossible(t)
	names := sortedKeys(reached)
	slices.SortStableFunc(names, func(a, b string) int { return reached[a] - reached[b] })
	t.Logf("%d possible pairs, warnings and situations", len(names))
	for i, name := range names {
		if reached[name] == 0 {
			t.Errorf("the random commands never reach: %s", name)
		} else if i < 25 {
			t.Logf("%d times: %s", reached[name], name)
		}
	}
}
