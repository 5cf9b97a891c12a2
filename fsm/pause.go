package fsm

import (
	"maps"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A restored cluster begins with a pause by default, so that operators can look at it before jobs run again. It delivers no message, fires no
// schedule and handles no timer but those of pause_cleanup.go. All other commands work. The pause is no setting of queues or schedules, so its end leaves those as they are.

func (s *state) IsPaused() bool { return s.cluster.GetPaused() }

// room returns how many messages of a queue receives can lease now, if enough are ready and the rates allow it.
func (s *state) room(q *queue) uint64 {
	switch {
	case s.IsPaused(), q.IsStalled() && !s.deliversInStall(q):
		return 0
	case q.IsStalled():
		return min(1, q.Room())
	}
	return q.Room()
}

// nextKeyExpiry returns when the next API key expires. A paused cluster needs a tick then, because queries use the time of the state.
func (s *state) nextKeyExpiry() int64 {
	next := int64(math.MaxInt64)
	for _, k := range s.accounts.KeyIDs { // the order does not change the minimum
		if k.ExpiresMs > s.Now {
			next = min(next, k.ExpiresMs)
		}
	}
	return next
}

// applyPauseCluster begins or ends the pause. Timers that have expired in it are handled from the next entry on.
func (s *state) applyPauseCluster(c *fsmpb.PauseCluster) *fsmpb.Result {
	was := s.IsPaused()
	if was != c.Paused {
		s.setPaused(c.Paused)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_WasPaused{WasPaused: was}}
}

func (s *state) setPaused(paused bool) {
	s.cluster.Paused, s.schedules.Changed = paused, true
	s.saveCluster()
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		if q := s.byID[id]; q.Rec.Ready > 0 {
			s.touch(q) // publishes what it can deliver, and wakes its long polls
		}
	}
}

// pauseTasks pauses the tasks of a backup, because one of them can be the reason for the restore. They outlast the pause of the cluster.
func (s *state) pauseTasks() {
	for _, t := range s.tasks {
		if t.Status == fsmpb.TaskStatus_RUNNING {
			t = s.task(t.Id)
			t.Status = fsmpb.TaskStatus_PAUSED
			s.saveTask(t)
		}
	}
}
