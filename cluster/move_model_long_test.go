//go:build long

package cluster

import (
	"testing"
)

func byStanding(w *modelWorld, own, other int, isCalled bool) bool {
	return w.isRejectedCopy(own, isCalled) || yields(w.standing(own), w.standing(other), isCalled)
}

func TestMoveModel(t *testing.T) {
	t.Parallel()
	for _, m := range []moveModel{
		{machines: 2, entries: 3, terms: 2, copies: 2},
		{machines: 3, entries: 2, terms: 2, copies: 2},
	} {
		m.rule = byStanding
		if violation := m.run(); violation != "" || m.exits == 0 {
			t.Errorf("with %d machines and %d exits:\n%s", m.machines, m.exits, violation)
		}
		t.Logf("%d machines: %d states, %d exits", m.machines, len(m.parents), m.exits)
	}
}
