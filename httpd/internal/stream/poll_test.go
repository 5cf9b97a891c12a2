package stream

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestAheadWaitsWhileJobsAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := &subscription{st: &stream{}, ahead: 9}
		for _, step := range []struct {
			name         string
			credit, most int64
			takes        time.Duration
			jobs         int
		}{
			{"the first poll", 1, 10, aheadLife, 0},
			{"after an empty poll", 1, 10, time.Millisecond, 1},
			{"after a job that took two polls", 1, 1, time.Second, 1},
			{"at the start of a burst", 1, 1, 0, 1},
			{"in the burst", 1, 10, time.Second, 1},
			{"without a free slot", 0, 9, 0, 1},
		} {
			u.credit, u.aheadUntil = step.credit, time.Now().Add(aheadLife)
			p := u.beginPoll(t.Context(), false)
			if p.most != step.most || (p.wait > aheadLife) != (p.most == step.credit) {
				t.Errorf("%s: it waits %v for %d jobs, want %d", step.name, p.wait, p.most, step.most)
			}
			time.Sleep(step.takes)
			p.lease.Began, p.received = time.Now(), &fsmpb.ReceiveResult{Deliveries: make([]*fsmpb.Delivery, step.jobs)}
			u.recent.add(p)
			u.removePoll(p)
		}
	})
}
