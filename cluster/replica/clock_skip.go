package replica

import "time"

// Skipped returns how far the clock of a test node is ahead on purpose.
func (r *Replica) Skipped() time.Duration {
	return time.Duration(r.skippedMS.Load()) * time.Millisecond
}

// Skip moves the clock to the next timer or schedule, but no further than limit. The caller has
// found the state idle at a log index. Skip reports false if that may have changed, or if a timer
// is due. No log entry can begin between this check and the jump, so no new lease expires.
func (l *Leadership) Skip(idleAt uint64, limit time.Duration) bool {
	l.writes.mu.Lock()
	defer l.writes.mu.Unlock()
	f := l.r.fsm
	ms := min(f.NextDue(), f.NextPlanned(), f.NextFiring()) - l.Now()
	if l.writes.pending > 0 || f.Applied() != idleAt || ms <= 0 {
		return false
	}
	ms = min(ms, limit.Milliseconds())
	l.clock.mu.Lock()
	defer l.clock.mu.Unlock()
	l.clock.base += float64(ms)
	l.r.skippedMS.Add(ms)
	l.checkDue()
	select {
	case l.planned <- struct{}{}:
	default:
	}
	return true
}
