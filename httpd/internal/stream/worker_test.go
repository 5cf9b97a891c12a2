package stream

import "testing"

func TestRunningJobsOfAWorker(t *testing.T) {
	u := &subscription{queue: "q", slots: 4, st: &stream{}}
	for _, c := range []struct{ credit, pushed, running int64 }{{4, 0, 0}, {4, 3, 3}, {6, 3, 1}, {4, 40, 4}, {-9, 0, 4}, {99, 0, 0}} {
		u.credit, u.pushed = c.credit, c.pushed
		if got := u.running(); got != c.running {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
