package stream

import (
	"testing"
	"time"
)

func TestRunningJobsOfAWorker(t *testing.T) {
	u := &subscription{queue: "q", slots: 4, st: &stream{}, held: &heldJobs{}, pushedAt: time.Now()}
	u.st.heardMS.Store(time.Now().UnixMilli())
	for _, c := range []struct{ credit, pushed, running int64 }{{4, 0, 0}, {4, 3, 3}, {6, 3, 1}, {4, 40, 4}, {-9, 0, 4}, {99, 0, 0}} {
		u.credit, u.pushed = c.credit, c.pushed
		if got := u.running(); got != c.running {
			t.Errorf("%+v: %v", c, got)
		}
	}
	u.credit, u.pushed = 4, 4
	u.pushedAt = time.Now().Add(-2 * heldLife)
	if got := u.running(); got != 0 {
		t.Errorf("a worker whose heartbeats name no job runs %d jobs", got)
	}
	*u.held = heldJobs{count: 1, at: time.Now()}
	if got := u.running(); got != 1 {
		t.Errorf("a worker whose heartbeat names one job runs %d jobs", got)
	}
	u.st.heardMS.Store(time.Now().Add(-2 * frozenAfter).UnixMilli())
	if got := u.running(); got != 0 {
		t.Errorf("a frozen worker runs %d jobs", got)
	}
}
