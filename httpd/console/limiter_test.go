package console

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWorkersAreNotBlamedForALimiter(t *testing.T) {
	p := fakePage(fsm.LimiterLevel, nil)
	for name, test := range map[string]struct {
		state *fsmpb.LimiterInfo
		idle  uint32
		want  flag
	}{
		"the limiter has room":           {&fsmpb.LimiterInfo{}, 1, isBehind},
		"the limiter is at its rate":     {&fsmpb.LimiterInfo{Limit: fsm.BlockedByRate}, 0, awaitsLimiter},
		"only waiting groups are left":   {&fsmpb.LimiterInfo{WaitingGroups: 1}, 1, awaitsLimiter},
		"other groups can lack a worker": {&fsmpb.LimiterInfo{WaitingGroups: 1}, 0, isBehind},
	} {
		q := p.newQueue(&fsmpb.QueueInfo{
			Name: "q", Ready: 1, OldestMs: 1, LongPolls: &test.idle, Limiter: test.state,
			Settings: &fsmpb.QueueSettings{MaxLength: 9, LimitedBy: "api"},
		})
		if q.Flag != test.want {
			t.Errorf("%s: the flag is %q, want %q", name, q.Flag.Text, test.want.Text)
		}
	}
}
