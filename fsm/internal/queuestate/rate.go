package queuestate

import (
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const burstsPerPeriod = 50

// Rate allows limit events in each period.
type Rate struct {
	Limit    uint32
	PeriodMS int64
}

// PerSecond returns the rate of limit events in a second.
func PerSecond(limit uint32) Rate { return Rate{limit, 1000} }

// PerPeriod returns a rate with the rate_period of a queue.
func PerPeriod(settings *fsmpb.QueueSettings, limit uint32) Rate {
	return Rate{limit, int64(setting.RatePeriod(settings)) * 1000}
}

// Allows returns how many more events a limit above 0 allows now. If there are none, until is when the next one is allowed.
func (r Rate) Allows(recent []*fsmpb.Burst, now int64) (events uint64, until int64) {
	left := r.Limit
	for _, b := range slices.Backward(recent) {
		if b.LastMs+r.PeriodMS <= now {
			break
		}
		if b.Count >= left {
			return 0, b.LastMs + r.PeriodMS
		}
		left -= b.Count
	}
	return uint64(left), 0
}

// WithEvent adds an event to the recent ones, and drops those that no longer count.
func (r Rate) WithEvent(recent []*fsmpb.Burst, now int64) []*fsmpb.Burst {
	burstMS := r.PeriodMS / burstsPerPeriod
	if n := len(recent); n > 0 && recent[n-1].LastMs/burstMS == now/burstMS {
		recent[n-1].LastMs = now
		recent[n-1].Count++
		return recent
	}
	recent = slices.DeleteFunc(recent, func(b *fsmpb.Burst) bool { return b.LastMs+r.PeriodMS <= now })
	return append(recent, &fsmpb.Burst{LastMs: now, Count: 1})
}

// WithoutEvent removes the event of a time. It returns false if that no longer counts.
func (r Rate) WithoutEvent(recent []*fsmpb.Burst, at, now int64) ([]*fsmpb.Burst, bool) {
	i := slices.IndexFunc(recent, func(b *fsmpb.Burst) bool { return b.LastMs >= at })
	if i < 0 || at+r.PeriodMS <= now {
		return recent, false
	}
	if recent[i].Count--; recent[i].Count == 0 {
		recent = slices.Delete(recent, i, i+1)
	}
	return recent, true
}

// Allowed returns how many deliveries max_per_second and max_per_period allow now. If there are none, until is when the next one is.
func (q *Queue) Allowed(now int64) (deliveries uint64, until int64) {
	settings := q.Rec.Settings
	deliveries = math.MaxUint64
	if limit := settings.GetMaxPerSecond(); limit > 0 {
		deliveries, until = PerSecond(limit).Allows(q.Rec.Recent, now)
	}
	if limit := settings.GetMaxPerPeriod(); limit > 0 {
		events, at := PerPeriod(settings, limit).Allows(q.Rec.InPeriod, now)
		deliveries, until = min(deliveries, events), max(until, at)
	}
	return deliveries, until
}

// Rated is the timeline of the groups with a record. Its items have the hash of a group in place of a number.
const Rated = fsmpb.MessageState(store.DueGroupRate)

// GroupRate returns the rate that a queue allows to each of its groups.
func (q *Queue) GroupRate() Rate {
	return PerPeriod(q.Rec.Settings, q.Rec.Settings.GetMaxPerPeriodPerGroup())
}
