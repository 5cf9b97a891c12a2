package fsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BenchmarkLimiterMembers compares the CPU time of a job among 10 and among 100 members. All members
// have a backlog and a long poll, so the lines are as long as they can be. Both runs have the same
// number of jobs and worker slots.
func BenchmarkLimiterMembers(b *testing.B) {
	for _, load := range []struct {
		name     string
		limits   *fsmpb.QueueSettings
		accounts int
	}{
		{"leases", &fsmpb.QueueSettings{MaxLeased: 5}, 0},
		{"rate", &fsmpb.QueueSettings{MaxPerSecond: 200}, 0},
		{"accounts", &fsmpb.QueueSettings{MaxLeasedPerGroup: 1, MaxLeased: 200}, 1_000},
		{"one-account", &fsmpb.QueueSettings{MaxLeasedPerGroup: 1}, 1},
	} {
		b.Run(load.name, func(b *testing.B) {
			floods := []*flood{newFlood(b, load.limits, 10, load.accounts), newFlood(b, load.limits, 100, load.accounts)}
			var took [2]time.Duration
			var jobs [2]int
			for b.Loop() {
				for i, f := range floods {
					before, ended := cpuTime(b), f.ended
					for f.ended < ended+1_000 {
						f.step()
					}
					took[i], jobs[i] = took[i]+cpuTime(b)-before, jobs[i]+f.ended-ended
				}
			}
			few, many := float64(took[0])/float64(jobs[0]), float64(took[1])/float64(jobs[1])
			b.ReportMetric(few, "cpu-ns/job")
			b.ReportMetric(many/few, "many/few")
		})
	}
}

// newFlood starts members that always have jobs of some accounts, or without a group.
func newFlood(tb testing.TB, limits *fsmpb.QueueSettings, members, accounts int) *flood {
	f := openFlood(tb, limits)
	for i := range members {
		m := &floodMember{name: fmt.Sprint("m", i), slots: 500 / members, groups: []string{""}}
		if accounts > 0 {
			m.groups = nil
			for j := range min(accounts, 2_000/members) {
				m.groups = append(m.groups, fmt.Sprint("account", (i*7+j*13)%accounts))
			}
		}
		f.join(m, 4_000/members/len(m.groups))
	}
	return f
}
