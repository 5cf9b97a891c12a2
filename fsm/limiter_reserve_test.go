package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

func customers(n int) (groups []string) {
	for i := range n {
		groups = append(groups, fmt.Sprint("customer", i))
	}
	return groups
}

// floodBesideSlowMember starts a fast member with a slot for each customer, and a slow one with the same customers.
func floodBesideSlowMember(t *testing.T, r *rand.Rand) (f *flood, slow *floodMember) {
	f = openFlood(t, &fsmpb.QueueSettings{MaxLeasedPerGroup: 1})
	f.stepMS = 100
	groups := customers(anyOf(r, 8, 20))
	f.join(&floodMember{name: "fast", groups: groups, slots: 25, runMS: anyOf[int64](r, 200, 500), combines: r.IntN(2) == 0}, 2)
	f.step()
	slow = &floodMember{
		name: "slow", groups: groups, slots: anyOf(r, 1, 1, 3), runMS: anyOf[int64](r, 2_000, 3_000),
		combines: r.IntN(2) == 0, fifo: r.IntN(3) == 0,
	}
	f.join(slow, 2)
	return f, slow
}

// idleGroups passes some time, and returns how many groups ran no job on average. The first member has
// a ready job and a free slot for each of them. No group may ever run two jobs.
func (f *flood) idleGroups(ms int64) float64 {
	idle, steps := 0, ms/f.stepMS
	for range steps {
		f.step()
		busy := map[string]bool{}
		for _, m := range f.members {
			for _, j := range m.running {
				if busy[j.group] {
					f.tb.Fatalf("%s runs two jobs", j.group)
				}
				busy[j.group] = true
			}
		}
		idle += len(f.members[0].groups) - len(busy)
	}
	for _, problem := range f.fsm.Verify() {
		f.tb.Errorf("the state is damaged: %v", problem)
	}
	return float64(idle) / float64(steps)
}

func eachFlood(t *testing.T, test func(*testing.T, *rand.Rand)) {
	for seed := range uint64(max(4, *workloads/50)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

// wantFairShares checks that the slow member reserves at most one group, keeps its slots busy, and serves every group.
func (f *flood) wantFairShares(slow *floodMember) {
	const ms = 200_000
	clear(slow.served)
	if idle := f.idleGroups(ms); idle > 1 {
		f.tb.Errorf("on average, %.1f of %d groups are idle beside a waiting worker", idle, len(slow.groups))
	}
	var jobs int64
	for _, n := range slow.served {
		jobs += int64(n)
	}
	if most := int64(slow.slots) * ms / slow.runMS; jobs < most*3/4 || len(slow.served) < len(slow.groups) {
		f.tb.Errorf("the slow member could run %d jobs of %d groups, and has run %v", most, len(slow.groups), slow.served)
	}
}

func TestPausedMemberIdlesNoGroup(t *testing.T) {
	eachFlood(t, func(t *testing.T, r *rand.Rand) {
		f, _ := floodBesideSlowMember(t, r)
		for range 8 {
			f.must(updateQueue(&fsmpb.UpdateQueue{Name: "slow", Paused: new(uint32(0))}))
			f.idleGroups(3_000 + r.Int64N(5_000))
			f.must(updateQueue(&fsmpb.UpdateQueue{Name: "slow", Paused: new(uint32(1))}))
			f.idleGroups(queuestate.FirstTurnMS)
			if idle := f.idleGroups(2_000); idle > 0 {
				t.Fatalf("%.1f groups are idle beside a paused member", idle)
			}
		}
	})
}

// blockedLimiter returns a limiter that allows no job for hours, although the groups of a member have just become free.
func blockedLimiter(t *testing.T, block *fsmpb.UpdateQueue) (*flood, *floodMember) {
	const groups = 300
	f := openFlood(t, &fsmpb.QueueSettings{MaxLeasedPerGroup: 1, MaxPerPeriod: 1_000, RatePeriodS: 86_400})
	m := &floodMember{name: "a", groups: customers(groups), slots: 2 * groups, runMS: 1_000}
	f.join(m, 2)
	f.step()
	if waiting := f.fsm.state.queues["a"].Rec.WaitingGroups; waiting != groups {
		t.Fatalf("%d of %d groups wait", waiting, groups)
	}
	f.must(updateQueue(block))
	f.stepMS = 1_000
	for range 3 {
		f.step()
	}
	return f, m
}

// entriesIn counts the log entries that timers and long polls cause in some time.
func (f *flood) entriesIn(ms int64) uint64 {
	before := f.index
	for until := f.now + ms; f.now < until; {
		f.step()
	}
	return f.index - before
}

func TestPausedLimiterWritesNothing(t *testing.T) {
	f, m := blockedLimiter(t, &fsmpb.UpdateQueue{Name: "api", Paused: new(uint32(1))})
	if n := f.entriesIn(600_000); n > 0 {
		t.Errorf("a paused limiter has caused %d log entries in ten minutes", n)
	}
	f.must(updateQueue(&fsmpb.UpdateQueue{Name: "api", Paused: new(uint32(0))}))
	if f.step(); len(m.running) != len(m.groups) {
		t.Errorf("after the pause, %d of %d groups run", len(m.running), len(m.groups))
	}
}

func TestLimiterAtItsRateWritesOnceAMinute(t *testing.T) {
	f, _ := blockedLimiter(t, &fsmpb.UpdateQueue{Name: "api", MaxPerPeriod: new(uint32(1))})
	if n := f.entriesIn(600_000); n > 10 {
		t.Errorf("a limiter at its daily rate has caused %d log entries in ten minutes", n)
	}
}
