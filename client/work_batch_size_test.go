package client

import "testing"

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
