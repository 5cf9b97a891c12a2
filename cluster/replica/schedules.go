package replica

import (
	"time"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxFirings is the number of schedules whose messages the leader proposes at once.
const maxFirings = 1_000

// checkSchedules wakes fireSchedules if a schedule may be due earlier. It runs after every entry.
func (l *Leadership) checkSchedules() {
	next := l.r.fsm.NextPlanned()
	if l.nextPlanned.Swap(next) == next {
		return
	}
	select {
	case l.planned <- struct{}{}:
	default:
	}
}

// fireSchedules proposes the messages of schedules at their planned times. It proposes nothing else, so schedules cost an idle
// cluster nothing. If the leadership ends in between, the next leader continues: the state knows which messages were sent.
func (l *Leadership) fireSchedules() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.planned:
		case <-timer.C:
		}
		now := l.clock.stamp()
		// The clock can change its speed with each sample.
		wait := time.Duration(min(l.r.fsm.NextPlanned()-now, clockSample.Milliseconds())) * time.Millisecond
		if wait <= 0 {
			wait = 0
			if l.disksFull() || l.fire(now) != nil {
				wait = retryPause
			}
		}
		timer.Reset(wait)
	}
}

func (l *Leadership) disksFull() bool { return l.r.config.DisksFull != nil && l.r.config.DisksFull() }

// fire proposes one message for each schedule that is due, also if several of its planned times have passed. It returns the last
// error.
func (l *Leadership) fire(now int64) (last *fsm.Error) {
	due := l.r.fsm.PlannedUntil(now)
	due = due[:min(len(due), maxFirings)]
	done := make(chan *fsm.Error, len(due))
	for _, s := range due {
		c := &fsmpb.FireSchedule{Name: s.Name, PlannedMs: s.NextMs, NextMs: l.following(s, now)}
		l.submit(proposal{
			data: encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: c}}),
			done: func(r *fsmpb.Result, err *fsm.Error) {
				if err == nil && r.Error != nil {
					l.r.log.Warn("a schedule could not send its message", "schedule", s.Name, "queue", s.Queue, "error", r.Error.Code)
				}
				done <- err
			},
		})
	}
	for range due {
		select {
		case err := <-done:
			if err != nil {
				last = err
			}
		case <-l.ctx.Done():
			return OutcomeUnknown("the leader changed")
		}
	}
	return last
}

// following returns the next planned time after now, or 0 if this node cannot compute it.
func (l *Leadership) following(s *fsmpb.Schedule, now int64) int64 {
	next, err := cron.Next(s.Cron, s.TimeZone, time.UnixMilli(now))
	if err != nil {
		l.r.log.Error("a schedule stops, because this node cannot compute its next time", "schedule", s.Name, "error", err)
		return 0
	}
	return next.UnixMilli()
}
