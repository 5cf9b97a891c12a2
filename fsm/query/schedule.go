package query

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// NextPlanned returns the time in milliseconds at which the first schedule is due. The leader then proposes its message.
func (rd *Reader) NextPlanned() int64 { return rd.published.Plan.Load().Next }

// PlannedUntil returns the schedules that are due at a time, without their messages. Callers must not change them.
func (rd *Reader) PlannedUntil(now int64) []*fsmpb.Schedule {
	if rd.Paused() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(rd.published.Plan.Load().Schedules), func(r *fsmpb.Schedule) bool { return !IsPlanned(r) || r.NextMs > now })
}

// ScheduledGroup returns the group of a schedule's message, or "" if there is no such schedule.
func (v *View) ScheduledGroup(name string) string {
	return Get(v, store.ScheduleKey(name), &fsmpb.Schedule{}).GetMessage().GetGroup()
}

// FailingSchedules returns how many schedules of each queue could not send their last message.
func (rd *Reader) FailingSchedules() map[string]int {
	failing := map[string]int{}
	for _, r := range rd.published.Plan.Load().Schedules {
		if r.Error != "" {
			failing[r.Queue]++
		}
	}
	return failing
}

// SkippingSchedules counts the active schedules whose last message was dropped as a duplicate.
func (v *View) SkippingSchedules() map[ScheduleSkip]int {
	skipping := map[ScheduleSkip]int{}
	for _, r := range v.reader.published.Plan.Load().Schedules {
		if r.DuplicateOf == 0 || r.Paused {
			continue
		}
		how := Get(v, store.ScheduleKey(r.Name), &fsmpb.Schedule{}).GetMessage().GetIfExists()
		settings := Get(v, store.QueueKey(r.Queue), &fsmpb.Queue{}).GetSettings()
		if how == jobstate.ByWindow && settings.GetDeduplicationWindowS() > 0 {
			skipping[ScheduleSkip{r.Queue, "window"}]++
		} else if how != fsmpb.IfExists_AS_SIGNAL {
			skipping[ScheduleSkip{r.Queue, "job"}]++
		}
	}
	return skipping
}

// checkScheduleName is only for callers who could also find out by creating the schedule.
func (v *View) checkScheduleName(by *access.Caller, name string) *fsmpb.Error {
	if !rights.ManagesAny(by.Can) {
		return by.Lacks(fsmpb.Verb_MANAGE, rights.AnyQueue)
	}
	if _, taken := v.Get(store.ScheduleKey(name)); taken {
		return errcode.Reject(errcode.ScheduleExists)
	}
	return nil
}

// listSchedules lists the schedules of the queues that the caller may look at.
func (v *View) listSchedules(by *access.Caller, c *fsmpb.ListSchedules) *fsmpb.QueryResult {
	out := &fsmpb.ScheduleList{}
	lower, upper := store.SchedulesAfter(c.After)
	if c.Name != "" {
		lower = store.ScheduleKey(c.Name)
		upper = append(lower[:len(lower):len(lower)], 0)
	}
	v.Scan(lower, upper, func(key, value []byte) bool {
		r := &fsmpb.Schedule{}
		if err := codec.Decode(value, r); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		if !by.MayOn(fsmpb.Verb_LOOK, r.Queue, r.SelfRegistered) {
			return true
		}
		if out.More = len(out.Schedules) == int(c.Limit); !out.More {
			out.Schedules = append(out.Schedules, r)
		}
		return !out.More
	})
	if c.Name != "" && len(out.Schedules) == 0 {
		return &fsmpb.QueryResult{Error: errcode.Reject(errcode.ScheduleNotFound)}
	}
	if v.showsVersions() {
		for _, r := range out.Schedules {
			r.SettingsVersion = versions.OfSchedule(r)
		}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Schedules{Schedules: out}}
}

// IsPlanned reports whether a schedule has a next time at which it sends.
func IsPlanned(r *fsmpb.Schedule) bool { return !r.Paused && r.NextMs != 0 }

// ScheduleSkip says where and why the message of a schedule was a duplicate.
type ScheduleSkip struct {
	Queue string
	Cause string // "job": an earlier job has the key. "window": the deduplication window has it
}

// listCustomerSchedules returns a page of the schedules of a queue.
func (v *View) listCustomerSchedules(by *access.Caller, c *fsmpb.ListCustomerSchedules) *fsmpb.QueryResult {
	q, err := v.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	out, examined, last := &fsmpb.ScheduleList{}, 0, ""
	visit := func(key, value []byte) bool {
		if len(out.Schedules) == int(c.Limit) || examined == limits.MaxPeekExamined {
			out.Next = last
			return false
		}
		r := &fsmpb.Schedule{}
		if err := codec.Decode(value, r); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		examined, last = examined+1, r.Name
		if queuestate.IsOfGroup(r, c.Group) {
			out.Schedules = append(out.Schedules, r)
		}
		return true
	}
	if c.Id == "" {
		_, upper := store.CustomerSchedules(q.Id)
		v.Scan(append(store.CustomerScheduleKey(q.Id, c.After), 0), upper, visit)
	} else if key := store.CustomerScheduleKey(q.Id, c.Id); c.Id > c.After {
		if value, exists := v.Get(key); exists {
			visit(key, value)
		}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Schedules{Schedules: out}}
}

// FirstCustomerSchedule returns the time in milliseconds at which the first one is due, even if its queue has no room.
func (rd *Reader) FirstCustomerSchedule() int64 { return rd.published.Plan.Load().FirstOfQueues }

// NextFiring is FirstCustomerSchedule for the queues that have room.
func (rd *Reader) NextFiring() int64 {
	next := int64(math.MaxInt64)
	for _, q := range rd.published.Plan.Load().Queues {
		if q.Room() > 0 {
			next = min(next, q.FirstMS)
		}
	}
	return next
}

// DueQueues returns the queues that have due customer schedules and room, in any order.
func (rd *Reader) DueQueues(now int64) (names []string) {
	for _, q := range rd.published.Plan.Load().Queues {
		if q.FirstMS <= now && q.Room() > 0 {
			names = append(names, q.Name)
		}
	}
	return names
}

// Firings returns the earliest due schedules of a queue, up to limit and as far as the queue has room. The caller adds the
// planned and the next time.
func (rd *Reader) Firings(name string, now int64, limit int) (firings []*fsmpb.Firing) {
	v := rd.CurrentView()
	defer v.Close()
	q := &queuestate.Queue{Rec: Get(v, store.QueueKey(name), &fsmpb.Queue{})}
	all := q.Rec.GetSchedules()
	if all.GetFirstMs() == 0 || all.FirstMs > now || q.FreePlaces() == 0 {
		return nil
	}
	left, byPlan := min(uint64(limit), q.FreePlaces()), map[string]*fsmpb.Firing{}
	v.scanFew(store.PlannedKey(q.Rec.Id, all.FirstMs, all.FirstId), store.PlannedKey(q.Rec.Id, now+1, ""), func(key, value []byte) bool {
		dueMS, id := store.ParsePlanned(key)
		firing := byPlan[string(value)]
		if firing.GetDueMs() != dueMS {
			zone, cron, _ := strings.Cut(string(value), "\x00")
			firing = &fsmpb.Firing{Queue: q.Rec.Id, Cron: cron, TimeZone: zone, DueMs: dueMS}
			firings, byPlan[string(value)] = append(firings, firing), firing
		}
		firing.Ids = append(firing.Ids, id)
		left--
		return left > 0
	})
	return firings
}
