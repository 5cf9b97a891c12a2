package stream

import (
	"testing"
	"time"
)

func TestRunningJobsOfAWorker(t *testing.T) {
	u := &subscription{queue: "q", slots: 4, st: &stream{}}
	u.st.heardMS.Store(time.Now().UnixMilli())
	for _, c := range []struct{ credit, pushed, running int64 }{{4, 0, 0}, {4, 3, 3}, {6, 3, 1}, {4, 40, 4}, {-9, 0, 4}, {99, 0, 0}} {
		u.credit, u.pushed = c.credit, c.pushed
		if got := u.running(); got != c.running {
			t.Errorf("%+v: %v", c, got)
		}
	}
	u.credit, u.pushed = 4, 4
	u.st.heardMS.Store(time.Now().Add(-2 * frozenAfter).UnixMilli())
	if got := u.running(); got != 0 {
		t.Errorf("a frozen worker runs %d jobs", got)
	}
}
