//go:build system

package libraries

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// TestSystemLimiterHoldsForAllMembers has four job types, one of them with a worker of the latest release.
func TestSystemLimiterHoldsForAllMembers(t *testing.T) {
	t.Parallel()
	const rate, slots = 20, 4
	s := newLimiterScene(t, fmt.Sprintf(`{"max_per_second": %d, "max_leased": %d}`, rate, slots))
	s.addReleasedMember()
	members := []string{firstMember, secondMember, nodeMember, releasedMember}
	s.sendCalls(3000, members...)
	measure := func(when string) {
		const period = 10 * time.Second
		s.awaitCalls(5, members...)
		start := time.Now()
		time.Sleep(period)
		share := float64(len(s.api.timesSince(start))) / (rate * time.Since(start).Seconds())
		t.Logf("%s, the members have used %.1f %% of the limit", when, 100*share)
	}
	measure("before the failover")
	leader, err := s.WaitLeader(t.Context())
	must(t, err)
	killed := time.Now()
	s.killLeader(t, leader)
	measure("after the failover")
	t.Logf("the longest gap since the kill is %s", longestGap(killed, s.api.timesSince(killed)))

	s.api.locked(func() { s.api.rejectsNext = releasedMember })
	s.awaitAll("the 429 has delayed its job", []string{releasedMember}, func(q client.QueueDetails) bool { return q.Delayed > 0 })
	s.awaitAll("running jobs end", members, func(q client.QueueDetails) bool { return q.Leased == 0 && q.Ready > 0 })
	paused := time.Now()
	time.Sleep(3 * time.Second)
	if n := len(s.api.timesSince(paused)); n > 0 {
		t.Errorf("the members have made %d calls during the pause", n)
	}
	s.update(sharedLimiter, client.QueueUpdate{LiftPauses: new(true)})
	s.awaitCalls(5, members...)

	// A call follows its delivery with a delay. So a period can also have the calls of the jobs
	// that were already leased when that period began.
	for _, seconds := range []int{1, 10} {
		most := mostWithin(time.Duration(seconds)*time.Second, s.api.timesSince(time.Time{}))
		t.Logf("the API has got at most %d calls in %d s", most, seconds)
		if most > seconds*rate+slots {
			t.Errorf("%d calls in %d s exceed the limit of %d a second", most, seconds, rate)
		}
	}
	s.api.locked(func() {
		t.Logf("at most %d calls have run at a time, and the members have made %v", s.api.mostRunning, s.api.callsOf)
		if s.api.mostRunning > slots {
			t.Errorf("%d calls have run at a time, with a limit of %d", s.api.mostRunning, slots)
		}
	})
}

func TestSystemLimiterLosesNoUpdate(t *testing.T) {
	t.Parallel()
	const updates, accounts = 600, 5
	s := newLimiterScene(t, `{"max_leased_per_group": 1}`)
	members := []string{firstMember, secondMember, nodeMember}
	jobs := map[string][]client.Message{}
	for i := range updates {
		member := members[i%len(members)]
		jobs[member] = append(jobs[member], client.Message{Body: strconv.Itoa(i), Group: strconv.Itoa(i % accounts)})
	}
	s.update(sharedLimiter, client.QueueUpdate{Paused: new(true)}) // so that all members begin together
	for _, member := range members {
		s.send(member, jobs[member])
	}
	s.update(sharedLimiter, client.QueueUpdate{Paused: new(false)})
	s.awaitAll("all jobs end", members, func(q client.QueueDetails) bool { return q.MessageCount == 0 })

	var stored []string
	s.api.locked(func() {
		for _, account := range s.api.accounts {
			stored = append(stored, strings.Fields(account)...)
		}
	})
	slices.Sort(stored)
	if lost := updates - len(slices.Compact(stored)); lost != 0 { // a job can run twice
		t.Errorf("%d of %d updates are lost", lost, updates)
	}
}

func TestSystemLimiterStarvesNoMember(t *testing.T) {
	t.Parallel()
	const flood, few = 20_000, 50
	s := newLimiterScene(t, `{"max_leased": 2}`)
	s.sendCalls(flood, firstMember)
	s.awaitCalls(10, firstMember)
	others := []string{secondMember, nodeMember}
	before := s.api.calls(firstMember)
	s.sendCalls(few, others...)
	s.awaitAll("the other members end", others, func(q client.QueueDetails) bool { return q.MessageCount == 0 })
	overtaken := s.api.calls(firstMember) - before
	t.Logf("the flood has made %d calls while each other member made %d", overtaken, few)
	if overtaken > 20*few {
		t.Errorf("the flood has made %d calls in the meantime, so the members do not take turns", overtaken)
	}

	s.sendCalls(5000, others...)
	s.awaitCalls(10, others...)
	killed := time.Now()
	must(t, s.nodeWorker.Signal(syscall.SIGKILL))
	s.awaitCalls(100, firstMember, secondMember)
	// The dead worker's queue must not block the others with its ready jobs either.
	s.awaitAll("the leases expire", []string{nodeMember}, func(q client.QueueDetails) bool { return q.Leased == 0 && q.Ready > 0 })
	s.awaitCalls(100, firstMember, secondMember)
	t.Logf("the longest gap since the kill is %s", longestGap(killed, s.api.timesSince(killed)))
}

func mostWithin(period time.Duration, times []time.Time) (most int) {
	first := 0
	for last, at := range times {
		for at.Sub(times[first]) >= period {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

func longestGap(previous time.Time, times []time.Time) (gap time.Duration) {
	for _, at := range times {
		gap, previous = max(gap, at.Sub(previous)), at
	}
	return gap.Round(time.Millisecond)
}
