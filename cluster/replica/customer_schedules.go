package replica

import (
	"math/rand/v2"
	"time"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// fireCustomerSchedules proposes one command with up to maxFirings due customer schedules, and waits for it. It returns false
// if the command has failed, or if there is no room for any of them.
//
// The queues get equal shares, so a million due schedules delay those of another queue by one command. Their order is random,
// because the first ones get the last room of a common quota, and because there can be more queues than shares.
func (l *Leadership) fireCustomerSchedules(now int64, plans *cron.Cache) bool {
	if isLow := l.r.config.DisksLow; isLow != nil && isLow() {
		return false
	}
	queues := l.r.fsm.DueQueues(now)
	rand.Shuffle(len(queues), func(i, j int) { queues[i], queues[j] = queues[j], queues[i] })
	queues = queues[:min(len(queues), maxFirings)]
	c := &fsmpb.FireCustomerSchedules{}
	for _, queue := range queues {
		for _, f := range l.r.fsm.Firings(queue, now, maxFirings/len(queues)) {
			var err error
			if f.PlannedMs, f.Planned, f.NextMs, err = timesOf(plans, f.Cron, f.TimeZone, f.DueMs, now); err != nil {
				l.r.log.Error("customer schedules stop, because this node cannot compute their next time",
					"queue", queue, "schedules", len(f.Ids), "error", err)
			}
			c.Firings = append(c.Firings, f)
		}
	}
	return len(c.Firings) > 0 && l.Record(&fsmpb.Command{Op: &fsmpb.Command_FireCustomerSchedules{FireCustomerSchedules: c}}) == nil
}

// timesOf returns the newest time that a due schedule has missed, also as the text for its job, and its next time. With an
// error, the next time is 0, and the other results are still valid.
func timesOf(plans *cron.Cache, expression, zone string, dueMS, nowMS int64) (plannedMS int64, planned string, nextMS int64, err error) {
	newest, next, err := plans.Around(expression, zone, time.UnixMilli(dueMS), time.UnixMilli(nowMS))
	if err == nil {
		nextMS = next.UnixMilli()
	}
	return newest.UnixMilli(), newest.Format(time.RFC3339), nextMS, err
}
