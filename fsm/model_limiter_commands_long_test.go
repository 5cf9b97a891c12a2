//go:build long

package fsm

import (
	"testing"

	"pgregory.net/rapid"
)

// TestLimitersMatchModel repeats one action of the model test, which few of its rounds choose.
func TestLimitersMatchModel(t *testing.T) {
	fewerChecks(t, 20)
	checkModelSeeds(t, func(t *rapid.T) {
		level := one(t, "level", []uint32{MaxLevel, MinLevel})
		c := newComparisonAt(t, 1, drawBudgets(t), level)
		c.shareLimits(t)
		if level < MaxLevel {
			c.add(c.speaker.now, asAdmin(c, raiseLevel(MaxLevel)))
		}
		c.shareLimits(t)
	})
}
