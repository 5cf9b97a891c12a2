package worker

import (
	"testing"
	"time"
)

func TestRetryBatchesGrowUntilOneFails(t *testing.T) {
	s, calls := batchSizes{full: 1000}, 0
	for ; s.of(10) < s.full && calls < 100; calls++ {
		s.note(batchOutcome{isRetry: true, done: 1})
		s.note(batchOutcome{done: 1})
	}
	if calls != 40 || s.of(0) != s.full {
		t.Errorf("retries are full after %d calls, and first attempts have %d", calls, s.of(0))
	}
	if s.note(batchOutcome{failed: 1}); s.of(1) != 250 || s.of(10) != 1 {
		t.Errorf("after a failure, the sizes are %d and %d", s.of(1), s.of(10))
	}
}

func TestBatchesHalveOnlyWithoutSuccess(t *testing.T) {
	s := batchSizes{full: 100}
	for _, step := range []struct {
		outcome     batchOutcome
		times, want int
	}{
		{batchOutcome{snoozed: 1}, 4, 100}, {batchOutcome{snoozed: 1, done: 1}, 1, 100},
		{batchOutcome{snoozed: 1}, 4, 100}, {batchOutcome{snoozed: 1}, 1, 50},
		{batchOutcome{snoozed: 1}, 5, 25}, {batchOutcome{snoozed: 1}, 1000, 1},
		{batchOutcome{done: 1}, 4, 3}, {batchOutcome{done: 1}, 20, 100},
	} {
		for range step.times {
			s.note(step.outcome)
		}
		if got := s.of(0); got != step.want {
			t.Fatalf("after %+v, the size is %d", step, got)
		}
	}
}

// In each minute, the worker offers its whole backlog, and is told to come back in the next one.
func TestOnlyALimitOfTokensShrinksBatches(t *testing.T) {
	for name, test := range map[string]struct {
		accepts func(request, size int) bool
		want    int
	}{
		"3 requests a minute": {func(request, _ int) bool { return request < 3 }, 100},
		"30 jobs a request":   {func(_, size int) bool { return size <= 30 }, 25},
	} {
		s, now, smallest := batchSizes{full: 100}, time.Now(), 100
		for range 20 {
			for request := range 50 {
				if test.accepts(request, s.of(0)) {
					s.note(batchOutcome{done: 1})
				} else {
					s.note(batchOutcome{snoozed: 1, ended: now, delay: time.Minute})
				}
				smallest = min(smallest, s.of(0))
			}
			now = now.Add(time.Minute)
		}
		if smallest != test.want {
			t.Errorf("%s: the smallest batch has %d jobs, want %d", name, smallest, test.want)
		}
	}
}
