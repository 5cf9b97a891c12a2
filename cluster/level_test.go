package cluster

import (
	"testing"
	"time"
)

func TestObstaclesOfAnUpgrade(t *testing.T) {
	old := levelMember{name: "old", up: true, highest: 1, uptime: 9 * time.Hour}
	young := levelMember{name: "young", up: true, highest: 2, uptime: 50 * time.Minute}
	younger := levelMember{name: "younger", up: true, highest: 2, uptime: 45 * time.Minute}
	ready := levelMember{name: "ready", up: true, highest: 2, uptime: time.Hour}
	newest := levelMember{name: "newest", up: true, highest: 3, uptime: time.Hour}
	down := levelMember{name: "down", highest: 2, uptime: time.Hour}
	away := levelMember{name: "away", standby: true, highest: 1, silence: 20 * time.Minute}
	dead := levelMember{name: "dead", standby: true, highest: 1, silence: time.Hour}
	oldStandby := levelMember{name: "far", standby: true, up: true, highest: 1, uptime: 9 * time.Hour}
	now := time.Date(2026, 12, 23, 3, 57, 0, 0, time.UTC)
	for _, test := range []struct {
		members []levelMember
		level   uint32 // 0: the level cannot rise now
		says    string
	}{
		{[]levelMember{old, old, old}, 0, ""},
		{[]levelMember{old, {name: "down"}}, 0, ""},
		{[]levelMember{ready, old, young}, 0, "New features start one hour after old is upgraded."},
		{[]levelMember{ready, young, younger}, 0, "New features start at 04:12 UTC, one hour after the start of younger."},
		{[]levelMember{old, down, young}, 0, "New features cannot start while down is down."},
		{[]levelMember{ready, ready, newest}, 2, ""},
		{[]levelMember{newest, newest}, 3, ""},
		{[]levelMember{ready, oldStandby}, 0, "New features start one hour after far is upgraded."},
		{[]levelMember{ready, away}, 0, "New features wait for the standby away until 04:37 UTC. After that, it must be upgraded before it can start."},
		{[]levelMember{ready, dead}, 2, ""},
	} {
		u := upgradeOf(1, test.members, time.Hour)
		level := u.level
		if u.why != 0 {
			level = 0
		}
		if says := u.describe(now, time.Hour); level != test.level || says != test.says {
			t.Errorf("%+v: level %d, %q; want %d, %q", test.members, level, says, test.level, test.says)
		}
	}
}
