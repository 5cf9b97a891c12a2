package history

import (
	"strings"
	"testing"
	"time"
)

func TestMembersKeepTheLimitsOfTheirLimiter(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	// run is a receive of one second with a lease of ten. The body of each job is its group.
	run := func(queue, groups string, start, released int64) *MemberReceive {
		r := &MemberReceive{Span: Span{at(start), at(start + 1)}, Queue: queue, Lease: 10 * time.Second, Released: at(released)}
		for group := range strings.FieldsSeq(groups) {
			r.Jobs = append(r.Jobs, LimitedJob{Body: group, Group: group})
		}
		return r
	}
	exactly := func(second int64, r *MemberReceive) *MemberReceive {
		r.Jobs[0].Delivered = at(second)
		return r
	}
	runs := func(all ...*MemberReceive) []*MemberReceive { return all }
	pause := func(group string) []JobPause {
		return []JobPause{{Span: Span{at(0), at(1)}, Queue: "a", Group: group, Length: 10 * time.Second}}
	}
	const period = 10 * time.Second
	for name, test := range map[string]struct {
		limiter Limiter
		want    Kind
		cases   LimiterCases
	}{
		"at the leases":     {Limiter{MaxLeased: 2, Receives: runs(run("a", "x", 0, 5), run("b", "y", 2, 5))}, "", LimiterCases{AtLeases: 1}},
		"above the leases":  {Limiter{MaxLeased: 2, Receives: runs(run("a", "x", 0, 5), run("b", "y z", 2, 5))}, SharedLeases, LimiterCases{}},
		"group twice":       {Limiter{PerGroup: 1, Receives: runs(run("a", "x", 0, 5), run("b", "x", 2, 5))}, SharedLeases, LimiterCases{}},
		"perhaps deleted":   {Limiter{PerGroup: 1, Receives: runs(run("a", "x", 0, 3), run("b", "x", 2, 5))}, "", LimiterCases{Handovers: 1}},
		"perhaps expired":   {Limiter{PerGroup: 1, Receives: runs(run("a", "x", 0, 20), run("b", "x", 8, 20))}, "", LimiterCases{Handovers: 1}},
		"at the rate":       {Limiter{PerPeriod: 1, Period: period, Receives: runs(run("a", "x", 0, 1), run("b", "x", 8, 9))}, "", LimiterCases{AtRate: 1}},
		"above the rate":    {Limiter{PerPeriod: 1, Period: period, Receives: runs(run("a", "x", 0, 1), run("b", "x", 7, 8))}, SharedRate, LimiterCases{}},
		"above by the node": {Limiter{PerPeriod: 1, Period: period, Receives: runs(exactly(0, run("a", "x", 0, 1)), exactly(9, run("b", "x", 8, 9)))}, SharedRate, LimiterCases{}},
		"pause holds":       {Limiter{Pauses: pause("x"), Receives: runs(run("b", "y", 2, 3), run("b", "x", 8, 9))}, "", LimiterCases{Paused: 1}},
		"pause ignored":     {Limiter{Pauses: pause(""), Receives: runs(run("b", "y", 2, 3))}, SharedPause, LimiterCases{}},
		"group not paused":  {Limiter{Pauses: pause("x"), Receives: runs(run("b", "x", 2, 3))}, SharedPause, LimiterCases{}},
		"blocked":           {Limiter{Rejected: 1}, SlotBlocked, LimiterCases{}},
		"lost":              {Limiter{Accepted: []string{"x", "y"}, Receives: runs(run("a", "x", 0, 1))}, LimiterLost, LimiterCases{}},
		"stuck":             {Limiter{Accepted: []string{"x"}}, LimiterStuck, LimiterCases{}},
	} {
		h := New()
		test.limiter.Drained = test.want != LimiterStuck
		h.AddLimiter(&test.limiter)
		var got Kind
		findings, _ := h.Findings()
		for _, f := range findings {
			got += f.Kind
		}
		if cases := h.Cases().Limiters; got != test.want || cases != test.cases {
			t.Errorf("%s: found %q in %+v, want %q in %+v", name, got, cases, test.want, test.cases)
		}
	}
}
