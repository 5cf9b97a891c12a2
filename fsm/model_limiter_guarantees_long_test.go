//go:build long

package fsm

import (
	"testing"

	"pgregory.net/rapid"
)

func TestLimiterKeepsItsGuarantees(t *testing.T) {
	fewerChecks(t, 60)
	rapid.Check(t, limiterRound)
}
