package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// modelDeliveries has the time from which each delivery counts for a rate with a period, oldest first.
type modelDeliveries []int64

// with adds a delivery. Those in the same fiftieth of a period count from the last of them.
func (d modelDeliveries) with(now, period int64) modelDeliveries {
	if len(d) == 0 || d[len(d)-1]/(period/50) != now/(period/50) {
		return append(slices.DeleteFunc(d, func(at int64) bool { return at+period <= now }), now)
	}
	for i, last := 0, d[len(d)-1]; i < len(d); i++ {
		if d[i] == last {
			d[i] = now
		}
	}
	return append(d, now)
}

// used returns how many deliveries count at a time.
func (d modelDeliveries) used(now, period int64) (n int) {
	for _, at := range d {
		if at+period > now {
			n++
		}
	}
	return n
}

// below returns the first time from now on at which fewer deliveries count than a limit.
func (d modelDeliveries) below(limit uint32, now, period int64) int64 {
	if len(d) < int(limit) {
		return now
	}
	return max(now, d[len(d)-int(limit)]+period)
}

func (q *modelQueue) periodMS() int64 { return int64(cmp.Or(q.settings.RatePeriodS, 60)) * 1000 }

// modelGroupRate is what a queue remembers of a group. Timers can be late, so it has the result of the last look.
type modelGroupRate struct {
	deliveries modelDeliveries
	limited    bool
	dueMS      int64 // of the next look
	pause      *fsmpb.JobPause
	lifted     bool
	erasureMS  int64 // the end of an erasure's pause
	holders    map[uint64]*modelQueue
	tickets    []*modelTicket // of a limiter
}

func (q *modelQueue) isAtRate(group string) bool {
	return q.groupRates[group] != nil && q.groupRates[group].limited
}

func (m *model) countGroupRate(q *modelQueue, group string) {
	if group == "" || q.settings.MaxPerPeriodPerGroup == 0 {
		return
	}
	r := cmp.Or(q.groupRates[group], &modelGroupRate{})
	r.deliveries, q.groupRates[group] = r.deliveries.with(m.now, q.periodMS()), r
	m.lookAtGroup(q, group)
}

// refund forgets the latest delivery of a job that has not begun, unless the settings may have changed since.
func (m *model) refund(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) {
	x.live.continues = x.live.continues || r.NotBegun
	if !r.NotBegun || r.Error != "" || q.changedMS >= x.receivedMS {
		return
	}
	if !x.resumes {
		m.forgetDelivery(q, x)
	}
	if l := m.limiterOf(q); l != nil && l.changedMS < x.receivedMS {
		m.note("a limiter refunds a delivery while a member waits", l.hasRate() && len(l.tickets)+len(l.line(x.group)) > 0)
		m.forgetDelivery(l, x)
	}
}

func (m *model) forgetDelivery(q *modelQueue, x *modelMessage) {
	i := slices.IndexFunc(q.switches.rate, func(e modelEvent) bool { return e.untilMS >= x.receivedMS+1000 })
	if i >= 0 && m.now < x.receivedMS+1000 {
		q.switches.rate = slices.Delete(q.switches.rate, i, i+1)
	}
	forget := func(d *modelDeliveries) bool {
		i, _ := slices.BinarySearch(*d, x.receivedMS)
		if i == len(*d) || m.now >= x.receivedMS+q.periodMS() {
			return false
		}
		*d = slices.Delete(*d, i, i+1)
		return true
	}
	forget(&q.inPeriod)
	if g := q.groupRates[x.group]; g != nil && forget(&g.deliveries) {
		m.lookAtGroup(q, x.group)
	}
}

// lookAtGroup forgets an idle group. For another one, it plans the next look.
func (m *model) lookAtGroup(q *modelQueue, group string) {
	r, limit, period := q.groupRates[group], q.settings.MaxPerPeriodPerGroup, q.periodMS()
	used, idle := r.deliveries.used(m.now, period), r.deliveries.below(1, m.now, period)
	if r.lifted || r.pause.GetUntilMs() <= m.now {
		r.pause, r.lifted = nil, false
	}
	if r.erasureMS <= m.now {
		r.erasureMS = 0
	}
	lineDue := m.now + 3_600_000
	if r.dueMS > m.now {
		lineDue = r.dueMS
	}
	switch r.limited = limit > 0 && used >= int(limit); {
	case r.pause != nil:
		r.dueMS = r.pause.UntilMs
	case (limit == 0 || used == 0) && r.erasureMS != 0:
		r.dueMS = r.erasureMS
	case (limit == 0 || used == 0) && len(r.holders) > 0:
		r.dueMS = m.now + 60_000
	case (limit == 0 || used == 0) && len(r.tickets) > 0:
		r.dueMS = lineDue
	case limit == 0 || used == 0:
		delete(q.groupRates, group)
		return
	case r.limited:
		r.dueMS = r.deliveries.below(limit, m.now, period)
	case r.dueMS <= m.now || r.dueMS > idle:
		r.dueMS = idle
	}
	if r.erasureMS != 0 {
		r.dueMS = min(r.dueMS, r.erasureMS)
	}
	if len(r.holders) > 0 {
		r.dueMS = min(r.dueMS, m.now+60_000)
	}
	if len(r.tickets) > 0 {
		r.dueMS = min(r.dueMS, lineDue, cmp.Or(m.nextChange(q, group), lineDue))
	}
	m.wakeBy(q, "group rates", r.dueMS)
}

// groupRatesDue looks at the groups of one turn. Each counts as four timers. After a change of the settings, it looks at all.
func (m *model) groupRatesDue(q *modelQueue) (work int, more bool) {
	m.unplan(q, "group rates")
	byHash := func(a, b string) int { return cmp.Compare(jobstate.HashOfGroup(a), jobstate.HashOfGroup(b)) }
	if from := q.reviewFrom; from != 0 {
		q.reviewFrom = 0
		for _, group := range slices.SortedFunc(maps.Keys(q.groupRates), byHash) {
			if jobstate.HashOfGroup(group) < from {
				continue
			}
			if work > 0 && work+4 > m.budget.duePerTurn {
				q.reviewFrom = jobstate.HashOfGroup(group)
				break
			}
			m.lookAtGroup(q, group)
			m.recheckLine(q, group)
			work += 4
		}
		return work, true
	}
	for ; len(q.groupRates) > 0; work += 4 {
		first := slices.MinFunc(slices.Collect(maps.Keys(q.groupRates)), func(a, b string) int {
			return cmp.Or(cmp.Compare(q.groupRates[a].dueMS, q.groupRates[b].dueMS), byHash(a, b))
		})
		if at := q.groupRates[first].dueMS; at > m.now {
			m.wakeBy(q, "group rates", at)
			break
		}
		if work >= m.budget.duePerTurn {
			return work, true
		}
		m.lookAtGroup(q, first)
		m.forgetPurgedHolders(modelGroup{q, first})
		work += m.costOfCycles(modelGroup{q, first})
		m.breakCycles(modelGroup{q, first})
	}
	return work, false
}

const (
	ratesOfQueue = "rates of %d: deliveries %d, review from %d, paused until %d"
	rateOfGroup  = "rate of %d/%d: deliveries %d, limited %v, due %d, paused by %d"
)

// rateLines formats the rates as storedState does.
func (q *modelQueue) rateLines() []string {
	lines := []string{fmt.Sprintf(ratesOfQueue, q.id, q.inPeriod, q.reviewFrom, q.pause.GetUntilMs())}
	for group, r := range q.groupRates {
		lines = append(lines, fmt.Sprintf(rateOfGroup, q.id, jobstate.HashOfGroup(group), r.deliveries, r.limited, r.dueMS, r.pause.GetJob()))
	}
	return lines
}

func deliveriesIn(bursts []*fsmpb.Burst) (d modelDeliveries) {
	for _, b := range bursts {
		d = append(d, slices.Repeat([]int64{b.LastMs}, int(b.Count))...)
	}
	return d
}
