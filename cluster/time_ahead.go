package cluster

import (
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The time of the cluster never runs backwards, so it stays ahead after the clocks of most voters were ahead once.

const (
	// timeAheadAlarm is the smallest difference that is reported. The leader's clock makes it up in ten minutes.
	timeAheadAlarm = time.Minute
	// timeAheadRepeat is the time between two log messages about it.
	timeAheadRepeat = 10 * time.Minute
)

// timeAhead returns how far the time of the cluster is ahead, or 0 if that needs no attention.
func timeAhead(r *replica.Replica) time.Duration {
	if ahead := r.TimeAhead(); ahead >= timeAheadAlarm {
		return ahead
	}
	return 0
}

// TimeProblem describes TimeAheadMs for operators.
func (v View) TimeProblem() string {
	return "The time of the cluster is " + formatAhead(time.Duration(v.TimeAheadMs)*time.Millisecond) +
		" ahead of the clocks of its nodes, so schedules and SQS signatures can fail: see FastQueueTimeAhead in docs/alerts.md."
}

// logTimeAhead logs a time that is ahead, unless it did so recently. warned is the time of the last message.
func (n *Node) logTimeAhead(r *replica.Replica, warned *time.Time) {
	if ahead := timeAhead(r); ahead > 0 && time.Since(*warned) >= timeAheadRepeat {
		*warned = time.Now()
		n.log.Error("the time of the cluster is ahead of the clocks of its nodes; see FastQueueTimeAhead in docs/alerts.md",
			"by", formatAhead(ahead))
	}
}

func formatAhead(d time.Duration) string {
	const day = 24 * time.Hour
	unit, name := time.Minute, "minute"
	switch {
	case d >= 2*day:
		unit, name = day, "day"
	case d >= 2*time.Hour:
		unit, name = time.Hour, "hour"
	}
	count := int(d.Round(unit) / unit)
	return fmt.Sprintf("%d %s%s", count, name, plural(count))
}

// resetTime sets the time of a restored state back to now.
func resetTime(f *fsm.FSM, now time.Time) {
	var plans cron.Cache
	f.Rewind(now.UnixMilli(), func(s *fsmpb.Schedule) int64 {
		next, err := plans.Next(s.Cron, s.TimeZone, now)
		if err != nil { // this machine lacks the time zone, so the leader gets its turn
			return now.UnixMilli()
		}
		return next.UnixMilli()
	})
}
