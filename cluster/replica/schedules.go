package replica

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// maxFirings is the number of schedules whose messages the leader proposes at once.
const maxFirings = 1_000

// checkSchedules wakes fireSchedules if a schedule may be due earlier. It runs after every entry.
func (l *Leadership) checkSchedules() {
	next := min(l.r.fsm.NextPlanned(), l.r.fsm.FirstCustomerSchedule())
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
	var plans cron.Cache
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.planned:
		case <-timer.C:
		}
		now := l.clock.stamp()
		// The clock can change its speed with each sample.
		next := min(l.r.fsm.NextPlanned(), l.r.fsm.FirstCustomerSchedule(), now+clockSample.Milliseconds())
		switch {
		case next > now:
			plans = cron.Cache{}
			timer.Reset(time.Duration(next-now) * time.Millisecond)
		case !l.disksFull() && l.fireDue(now, &plans):
			timer.Reset(0)
		default: // a look at the room of the queues needs no read and no write
			timer.Reset(retryPause)
		}
	}
}

// fireDue fires some due schedules, and reports whether that has succeeded. Customer schedules wait for the others.
func (l *Leadership) fireDue(now int64, plans *cron.Cache) bool {
	if l.r.fsm.NextPlanned() <= now {
		return l.fire(now, plans) == nil
	}
	return l.fireCustomerSchedules(now, plans)
}

func (l *Leadership) disksFull() bool { return l.r.config.DisksFull != nil && l.r.config.DisksFull() }

// fire proposes one message for each schedule that is due, also if several of its planned times have passed. It returns the last
// error.
func (l *Leadership) fire(now int64, plans *cron.Cache) (last *errcode.Error) {
	due := l.inTurns(l.r.fsm.PlannedUntil(now))
	due = due[:min(len(due), maxFirings)]
	done := make(chan *errcode.Error, len(due))
	for _, s := range due {
		c := l.firingOf(s, now, plans)
		l.submit(proposal{
			data: encodeCommand(&fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: c}}),
			done: func(r *fsmpb.Result, err *errcode.Error) {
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

// inTurns orders due schedules so that a full queue does not always skip the same ones.
//
// Those whose last message found no room go first, and then the others of their queues. Both groups
// are shuffled, because the state does not say for how long a schedule has been skipped. With 200
// schedules and room for 100, each one runs every second time. All other schedules keep their order.
func (l *Leadership) inTurns(due []*fsmpb.Schedule) []*fsmpb.Schedule {
	wasSkipped := func(s *fsmpb.Schedule) bool { return strings.HasPrefix(s.Error, errcode.QueueFull) }
	wasFull := map[string]bool{}
	for _, s := range due {
		if wasSkipped(s) {
			wasFull[s.Queue] = true
		}
	}
	var skipped, neighbours, others []*fsmpb.Schedule
	for _, s := range due {
		switch {
		case wasSkipped(s):
			skipped = append(skipped, s)
		case wasFull[s.Queue]:
			neighbours = append(neighbours, s)
		default:
			others = append(others, s)
		}
	}
	for _, group := range [][]*fsmpb.Schedule{skipped, neighbours} {
		rand.Shuffle(len(group), func(i, j int) { group[i], group[j] = group[j], group[i] })
	}
	turns := slices.Concat(skipped, neighbours)
	if len(turns) > 0 {
		view := l.r.fsm.View()
		defer view.Close()
		keepFIFOOrder(view, turns)
	}
	return append(turns, others...)
}

// keepFIFOOrder sorts the schedules of each FIFO group by name, at the place of the group's first turn.
//
// The turns still decide which schedules get the room that max_length leaves. With the turns c, a, b
// and room for two, the order is a, c, b, so the queue gets a and c. The room under a quota or in the
// subscribers of a topic is unknown, so only whole groups take turns there.
func keepFIFOOrder(view *query.View, turns []*fsmpb.Schedule) {
	type part struct {
		queue, group string
		fits         bool
	}
	queues, taken := map[string]*fsmpb.QueueInfo{}, map[string]uint64{}
	firstTurn, place := map[part]int{}, map[string]int{}
	for i, s := range turns {
		q, isKnown := queues[s.Queue]
		if !isKnown {
			q = view.Queue(s.Queue)
			queues[s.Queue] = q
		}
		place[s.Name] = i
		if q.GetSettings().GetFifo() == 0 {
			continue
		}
		taken[s.Queue]++
		length := q.Ready + q.Delayed + q.Leased + q.Dead + taken[s.Queue]
		p := part{s.Queue, view.ScheduledGroup(s.Name), length <= q.Settings.MaxLength}
		if _, hasTurn := firstTurn[p]; !hasTurn {
			firstTurn[p] = i
		}
		place[s.Name] = firstTurn[p]
	}
	slices.SortFunc(turns, func(a, b *fsmpb.Schedule) int {
		return cmp.Or(cmp.Compare(place[a.Name], place[b.Name]), cmp.Compare(a.Name, b.Name))
	})
}

// firingOf returns the command for a due schedule. It has no next time if this node cannot compute that.
func (l *Leadership) firingOf(s *fsmpb.Schedule, now int64, plans *cron.Cache) *fsmpb.FireSchedule {
	_, planned, next, err := timesOf(plans, s.Cron, s.TimeZone, s.NextMs, now)
	if err != nil {
		l.r.log.Error("a schedule stops, because this node cannot compute its next time", "schedule", s.Name, "error", err)
	}
	return &fsmpb.FireSchedule{Name: s.Name, PlannedMs: s.NextMs, NextMs: next, Planned: planned}
}
