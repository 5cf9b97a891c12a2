package queuestate

import (
	"cmp"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// FreeRoom is how many more jobs a limiter allows, in all or of one group.
type FreeRoom struct {
	Jobs    uint64
	Limit   string // if jobs is 0: which limit is reached, as a name from fsm/query/why.go
	UntilMS int64  // when that limit ends; 0: unknown
}

// stepOfSecond returns the rate that spreads a limiter's max_per_second over the second.
//
// If all jobs of a second started together, a few milliseconds of jitter would put two such bursts
// into one second of the API, which would see twice the rate. So each tenth of a second allows an
// eighth of the rate, rounded up. With 8 jobs a second, the API then sees at most 9. The two spare
// tenths make up for the time that it takes to wake a worker.
func stepOfSecond(settings *fsmpb.QueueSettings) Rate {
	return Rate{Limit: (settings.GetMaxPerSecond() + 7) / 8, PeriodMS: 100}
}

// RoomOfLimiter returns the free room of a limiter.
func RoomOfLimiter(rec *fsmpb.Queue, now int64) FreeRoom {
	limits, leased := Queue{Rec: rec}, rec.Limiter.Leased
	starts, nextStart := limits.Allowed(now)
	if rec.Settings.GetMaxPerSecond() > 0 {
		inStep, nextStep := stepOfSecond(rec.Settings).Allows(rec.Recent, now)
		starts, nextStart = min(starts, inStep), max(nextStart, nextStep)
	}
	switch leases := limits.Room(); {
	case rec.Settings.GetPaused() != 0:
		return FreeRoom{Limit: errcode.BlockedByQueuePause}
	case rec.Pause != nil:
		return FreeRoom{Limit: errcode.BlockedByJobPause, UntilMS: rec.Pause.UntilMs}
	case leased >= leases:
		return FreeRoom{Limit: errcode.BlockedByLeases}
	case starts == 0:
		return FreeRoom{Limit: errcode.BlockedByRate, UntilMS: nextStart}
	default:
		return FreeRoom{Jobs: min(leases-leased, starts)}
	}
}

// LineDue returns when the line of a whole limiter needs a review, or 0. A pause has its own timer.
func LineDue(rec *fsmpb.Queue, now int64) int64 {
	moreAt := Earliest(PerSecond(0).nextExpiry(rec.Recent, now), PerPeriod(rec.Settings, 0).nextExpiry(rec.InPeriod, now))
	moreAt = Earliest(moreAt, stepOfSecond(rec.Settings).nextExpiry(rec.Recent, now))
	return Line(rec.Limiter.GetLine()).due(now, moreAt)
}

// nextExpiry returns when the oldest event stops counting, or 0 if none counts.
func (r Rate) nextExpiry(recent []*fsmpb.Burst, now int64) int64 {
	i := slices.IndexFunc(recent, func(b *fsmpb.Burst) bool { return b.LastMs+r.PeriodMS > now })
	if i < 0 {
		return 0
	}
	return recent[i].LastMs + r.PeriodMS
}

// RoomOfGroup returns the free room of a group name with leased jobs in all members. r can be nil.
func RoomOfGroup(limiter *fsmpb.Queue, r *fsmpb.GroupRate, leased uint64, now int64) FreeRoom {
	leases := cmp.Or(limiter.Settings.GetMaxLeasedPerGroup(), math.MaxUint64)
	starts, nextStart := uint64(math.MaxUint64), int64(0)
	if limit := limiter.Settings.GetMaxPerPeriodPerGroup(); limit > 0 {
		starts, nextStart = PerPeriod(limiter.Settings, limit).Allows(r.GetRecent(), now)
	}
	switch {
	case r.GetPause() != nil:
		return FreeRoom{Limit: errcode.BlockedByGroupPause, UntilMS: r.Pause.UntilMs}
	case leased >= leases:
		return FreeRoom{Limit: errcode.BlockedByGroupLeases}
	case starts == 0:
		return FreeRoom{Limit: errcode.BlockedByGroupRate, UntilMS: nextStart}
	}
	return FreeRoom{Jobs: min(leases-leased, starts)}
}

// idleLineMS is the timer of a line that only waits for leases, because each GroupRate needs one.
const idleLineMS = 3_600_000

// GroupLineDue returns when the line in a limiter's record of a group needs a review, or 0 if there is none.
func (q *Queue) GroupLineDue(r *fsmpb.GroupRate, now int64) int64 {
	if len(r.Line) == 0 {
		return 0
	}
	latest := now + idleLineMS
	if r.DueMs > now { // keeping the timer saves writes, and a review that comes too early changes nothing
		latest = r.DueMs
	}
	return Earliest(latest, Line(r.Line).due(now, q.GroupRate().nextExpiry(r.Recent, now)))
}

// IsLimiter reports whether the record is that of a limiter.
func (q *Queue) IsLimiter() bool { return q.Rec.Settings.GetLimiter() != 0 }

// ForMember returns the part of the room that a line leaves to a member.
func (r FreeRoom) ForMember(tickets Line, q *fsmpb.Queue) FreeRoom {
	if r.Jobs = tickets.Share(q.Id, r.Jobs); r.Jobs == 0 {
		r.Limit = cmp.Or(r.Limit, errcode.BlockedByTurn)
	}
	return r
}

// RoomBesideTargets returns how many more jobs the full targets of a queue let it lease.
func RoomBesideTargets(q *fsmpb.Queue) uint64 {
	switch {
	case len(q.FullTargets) == 0:
		return math.MaxUint64
	case q.FullTargetWatch.GetStuck() && q.Leased == 0:
		return 1
	}
	return 0
}
