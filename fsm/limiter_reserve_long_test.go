//go:build long

package fsm

import (
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestSlowMemberIdlesAtMostOneGroup(t *testing.T) {
	eachFlood(t, func(t *testing.T, r *rand.Rand) {
		f, slow := floodBesideSlowMember(t, r)
		f.wantFairShares(slow)
	})
}

func TestSlowMemberAtItsOwnLimitIdlesAtMostOneGroup(t *testing.T) {
	for name, limit := range map[string]*fsmpb.UpdateQueue{
		"max_leased":     {Name: "slow", MaxLeased: new(uint64(1))},
		"max_per_period": {Name: "slow", MaxPerPeriod: new(uint32(1)), RatePeriodS: new(uint32(3))},
	} {
		t.Run(name, func(t *testing.T) {
			eachFlood(t, func(t *testing.T, r *rand.Rand) {
				f, slow := floodBesideSlowMember(t, r)
				slow.slots = 25
				f.must(updateQueue(limit))
				if idle := f.idleGroups(60_000); idle > 1 || len(slow.served) < 5 {
					t.Errorf("%.1f groups are idle, and the slow member has run %v", idle, slow.served)
				}
			})
		})
	}
}
