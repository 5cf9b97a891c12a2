package fsm

import (
	"maps"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A restored cluster begins with a pause by default, so that operators can look at it before jobs run again. It delivers no message, fires no
// schedule and handles no timer but those of cleanUpInPause. All other commands work. The pause is no setting of queues or schedules, so its end leaves those as they are.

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

const (
	// pauseCleanupMS is the shortest time between two cleanups, each of which looks at all sessions
	// and queues. Their timers wait behind those that the pause has stopped.
	pauseCleanupMS = 100
)

// cleanUpInPause enforces the limits that would otherwise depend on timers, because sends continue in a
// pause. It deletes ended sessions, the idempotency keys that a caller has too many, and the
// finished jobs that exceed their limits. before is the time of the previous entry.
func (s *state) cleanUpInPause(before int64) {
	if before/pauseCleanupMS == s.Now/pauseCleanupMS {
		return
	}
	left := s.budget.duePerEntry
	handle := func(d store.Due) {
		s.takeDue(d)
		s.handleDue(d)
	}
	hasEnded := func(c *client) bool { return c.rec.DueMs <= s.Now }
	for _, id := range sortedIDs(s.clients.byID, hasEnded) {
		if left > 0 {
			handle(store.Due{At: s.clients.byID[id].rec.DueMs, Kind: store.DueClient, Owner: id})
			left--
		}
	}
	isCrowded := func(c *idempotency.Scope) bool {
		return c.Session == nil && c.Keys() >= s.results.CrowdedKeys() && c.Rec.DueMs <= s.Now
	}
	for _, id := range sortedIDs(s.results.Scopes, isCrowded) {
		for c := s.results.Scopes[id]; left > 0 && isCrowded(c); left-- {
			handle(store.Due{At: c.Rec.DueMs, Kind: store.DueResult, Owner: id})
		}
	}
	mustTrim := func(q *queue) bool { return q.Rec.Finished.GetCount() > 0 && q.HasTooManyFinished() }
	for _, id := range sortedIDs(s.byID, mustTrim) {
		for q := s.byID[id]; left > 0 && mustTrim(q); left-- {
			s.touch(q)
			s.trimOldest(q)
		}
	}
}

// sortedIDs returns the IDs of the records that match.
func sortedIDs[T any](records map[uint64]T, matches func(T) bool) (ids []uint64) {
	for id, record := range records { // they are sorted below
		if matches(record) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
