package history

import (
	"math"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"
)

func TestSamples(t *testing.T) {
	var h History
	h.Record("a", 30_000, States{Ready: 5}, &Activity{Events: Events{Sent: 5}})
	h.Record("b", 70_000, States{Ready: 1}, &Activity{Events: Events{Sent: 1}, Waited: []Duration{2}})
	h.Record("a", 190_000, States{Ready: 2}, &Activity{Events: Events{Deleted: 3}, Ran: []Duration{1, 3, 7}})
	want := []Sample{
		{time.Unix(0, 0), 30, States{Ready: 5}, Events{Sent: 5}, Times{}},
		{time.Unix(60, 0), 60, States{Ready: 6}, Events{Sent: 1}, Times{WaitP50: 2, WaitP99: 2}},
		{time.Unix(120, 0), 60, States{Ready: 6}, Events{}, Times{}},
		{time.Unix(180, 0), 20, States{Ready: 3}, Events{Deleted: 3}, Times{RunP50: 3, RunP99: 7}},
	}
	for minutes := 1; minutes < 6; minutes++ {
		if got := h.Samples(time.Unix(200, 0), minutes, "a", "b", "missing"); !slices.Equal(got, want[max(0, 4-minutes):]) {
			t.Errorf("%d minutes: %+v", minutes, got)
		}
	}
}

func TestMemoryIsLimited(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for _, c := range []struct{ queues, minutes, kept int }{{20, 1_500, MaxMinutes}, {2_000, 200, 50}, {100_000, 5, 1}} {
		h, before := &History{}, heap()
		for minute := range int64(c.minutes) {
			for q := range c.queues {
				h.Record(strconv.Itoa(q), minute*minuteMS, States{}, &Activity{Ran: []Duration{1}})
			}
		}
		used := heap() - before
		if kept := len(h.Samples(time.Unix(int64(c.minutes)*60-1, 0), MaxMinutes)); used > 32<<20 || kept < c.kept {
			t.Errorf("%d queues take %d MiB for %d minutes", c.queues, used>>20, kept)
		}
	}
}

func TestDurationsAreExactToAnEighth(t *testing.T) {
	for ms := int64(math.MaxUint32); ms > 0; ms = ms * 9 / 10 {
		var h histogram
		h[DurationOf(ms)]++
		if got := int64(h.percentile(50)); max(got-ms, ms-got) > ms/8 {
			t.Errorf("%d ms became %d", ms, got)
		}
	}
}

func TestSendTimes(t *testing.T) {
	const now = 1_000_000
	var s SendTimes
	for ms := int64(1); ms <= now; ms++ {
		s.Add(uint64(ms), ms)
	}
	for age := int64(1); age < now; age *= 2 {
		if got := now - s.Of(uint64(now-age)); got < age || got > age+age/8 {
			t.Errorf("a message of %d ms seems to have %d", age, got)
		}
	}
}
