package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// modelSwitches is what a queue must know for its retention and its limits.
type modelSwitches struct {
	expired uint64    // messages that reached the end of their retention
	looked  uint64    // up to this message, the others never expire
	rate    modelRate // of deliveries
}

// modelRate has every event that counts against a rate.
type modelRate []modelEvent

type modelEvent struct {
	atMS, untilMS int64
}

// counted returns the events with one more. It counts for a second, and so do the others in the same 20 ms from now on.
func (m *model) counted(r modelRate) modelRate {
	r = slices.DeleteFunc(r, func(e modelEvent) bool { return e.untilMS <= m.now })
	for i, e := range r {
		if e.atMS/20 == m.now/20 {
			r[i].untilMS = m.now + 1000
		}
	}
	return append(r, modelEvent{m.now, m.now + 1000})
}

// used returns how many events count at a time.
func (r modelRate) used(now int64) (n int) {
	for _, e := range r {
		if e.untilMS > now {
			n++
		}
	}
	return n
}

// invalid returns an error code if the queue does not accept a message.
func (q *modelQueue) invalid(n *fsmpb.NewMessage) string {
	switch {
	case q.isLimiter(), q.isTopic() && (n.IfExists != jobstate.ByWindow || n.GetKeepS() > 0 || n.Set != ""):
		return errcode.Invalid
	case q.settings.Fifo != 0 && (n.Group == "" || n.Priority != 0 || n.DelayS != nil):
		return errcode.Invalid
	case n.IfExists > sendAsSignal, n.IfExists >= sendOnce && !n.NeedsLevel_4,
		n.IfExists != fsmpb.IfExists_BY_WINDOW && q.keyOf(n) == "",
		q.settings.Fifo != 0 && isReplacement(n):
		return errcode.Invalid
	case q.settings.MaxMessageBytes > 0 && min(len(n.Content), ContentBytes(codec.ContentOf(n.Content))) > int(q.settings.MaxMessageBytes),
		n.IfExists == sendAsSignal && len(codec.ContentOf(n.Content).Body) > 256<<10:
		return errcode.MessageTooLong
	case q.settings.RetentionS > 0 && n.GetDelayS() >= q.settings.RetentionS:
		return errcode.Invalid
	}
	return ""
}

// unsendable also rejects a message that would expire behind older ones.
func (m *model) unsendable(q *modelQueue, n *fsmpb.NewMessage) string {
	if code := q.invalid(n); code != "" || q.settings.RetentionS == 0 || q.waitForOlder(m.now) < int64(q.settings.RetentionS)*1000 {
		return code
	}
	return errcode.Invalid
}

// room returns how many messages the next receive can get if they are ready and the rates allow it.
func (m *model) room(q *modelQueue) int {
	if q.settings.Paused != 0 || q.pause != nil || q.waitsForTargets() || m.paused || q.draining != nil && q.next(nil) == nil {
		return 0
	}
	room := limits.MaxLeasesPerQueue
	if q.settings.MaxLeased > 0 {
		room = int(q.settings.MaxLeased)
	}
	if q.stalledAbove != 0 || len(q.fullTargets) > 0 {
		room = 1
	}
	return max(0, room-int(q.count("leased")))
}

// allowed returns how many deliveries the rates of a queue allow now.
func (m *model) allowed(q *modelQueue) int {
	if q.holdsFrom > 0 {
		return 0
	}
	room := limits.MaxLeasesPerQueue
	if rate := int(q.settings.MaxPerSecond); rate > 0 {
		room = min(room, rate-q.switches.rate.used(m.now))
	}
	if rate := int(q.settings.MaxPerPeriod); rate > 0 {
		room = min(room, rate-q.inPeriod.used(m.now, q.periodMS()))
	}
	return max(0, room)
}

// countRate counts a delivery for each rate that the queue has.
func (m *model) countRate(q *modelQueue) {
	if q.settings.MaxPerSecond > 0 {
		q.switches.rate = m.counted(q.switches.rate)
	}
	if q.settings.MaxPerPeriod > 0 {
		q.inPeriod = q.inPeriod.with(m.now, q.periodMS())
	}
	m.awaitRate(q)
}

// awaitRate plans to look at a queue when its rates allow the next delivery. Without a limit, it forgets the events.
func (m *model) awaitRate(q *modelQueue) {
	rate, at := int(q.settings.MaxPerSecond), m.now
	if rate == 0 {
		q.switches.rate = nil
	}
	for rate > 0 && q.switches.rate.used(at) >= rate {
		at++
	}
	if q.settings.MaxPerPeriod == 0 {
		q.inPeriod = nil
	} else {
		at = q.inPeriod.below(q.settings.MaxPerPeriod, at, q.periodMS())
	}
	if at > m.now {
		m.wakeBy(q, "rate", at)
	}
}

// willExpire plans the end of a message that is new in its queue.
func (m *model) willExpire(q *modelQueue, x *modelMessage) {
	if x.diedMS == 0 {
		q.switches.looked = min(q.switches.looked, x.number-1)
	}
	if q.settings.RetentionS > 0 {
		m.wakeBy(q, "retention", max(m.now, max(x.sentMS, x.diedMS)+int64(q.settings.RetentionS)*1000))
	}
}

// expire deletes the messages at the end of their retention. A large one counts as much as several others.
func (m *model) expire(q *modelQueue) (work int, more bool) {
	m.unplan(q, "retention")
	contents := slices.DeleteFunc(slices.Concat(q.messages, q.finished), func(x *modelMessage) bool { return x.place == "moved" })
	slices.SortFunc(contents, func(a, b *modelMessage) int { return cmp.Compare(a.number, b.number) })
	for _, x := range contents {
		if x.number <= q.switches.looked {
			continue
		}
		if work >= m.budget.duePerTurn {
			return work, true
		}
		if end := x.sentMS + int64(q.settings.RetentionS)*1000; end > m.now {
			m.wakeBy(q, "retention", end)
			break
		}
		work += 1 + len(x.content)*m.budget.duePerEntry/m.budget.expiredBytes
		q.switches.looked = x.number
		if x.diedMS == 0 {
			m.outlive(q, x)
		}
	}
	letters := slices.DeleteFunc(slices.Clone(q.messages), func(x *modelMessage) bool { return x.diedMS == 0 || x.outlived })
	slices.SortStableFunc(letters, func(a, b *modelMessage) int { return cmp.Compare(a.diedMS, b.diedMS) })
	for _, x := range letters {
		if end := x.diedMS + int64(q.settings.RetentionS)*1000; end > m.now {
			m.wakeBy(q, "retention", end)
			break
		}
		if work >= m.budget.duePerTurn {
			return work, true
		}
		work += 1 + len(x.content)*m.budget.duePerEntry/m.budget.expiredBytes
		x.outlived = true
		m.outlive(q, x)
	}
	return work, false
}

// outlive deletes a message at the end of its retention, unless it never expires.
func (m *model) outlive(q *modelQueue, x *modelMessage) {
	switch {
	case x.place == "dead" || x.kept || x.isFinished() || x.began:
	case x.waitsFor != 0, x.awaitsKey():
		m.note("a job outlasts its retention while it awaits its key", x.awaitsKey())
		x.kept = true
	case x.place == "leased" && x.counted:
		x.overdue = true
	default:
		q.switches.expired++
		m.finish(q, x, "expired", "")
	}
}

// contradicts returns an error code if settings do not fit together.
func contradicts(s *fsmpb.QueueSettings) string {
	if s.RetentionS > 0 && s.DelayS >= s.RetentionS || s.Topic != 0 && !fitsTopic(s) || s.Limiter != 0 && !fitsLimiter(s) ||
		s.OnDead != "" && s.DeadLetterQueue != "" {
		return errcode.Invalid
	}
	return ""
}

// updateSwitches changes settings.
func (m *model) updateSwitches(q *modelQueue, c *fsmpb.UpdateQueue) {
	next := proto.CloneOf(q.settings)
	for _, change := range []struct{ to, from *uint32 }{
		{&next.DelayS, c.DelayS}, {&next.RetentionS, c.RetentionS}, {&next.Paused, c.Paused},
		{&next.MaxPerSecond, c.MaxPerSecond}, {&next.MaxMessageBytes, c.MaxMessageBytes},
		{&next.MaxPerPeriod, c.MaxPerPeriod}, {&next.MaxPerPeriodPerGroup, c.MaxPerPeriodPerGroup},
		{&next.RatePeriodS, c.RatePeriodS}, {&next.FreshAttempts, c.FreshAttempts}, {&next.Interruptible, c.Interruptible},
		{&next.WaitTimeS, c.WaitTimeS}, {&next.Workflow, c.Workflow}, {&next.Edition, c.Edition}, {&next.MaxSchedules, c.MaxSchedules},
	} {
		if change.from != nil {
			*change.to = *change.from
		}
	}
	if c.MaxLeased != nil {
		next.MaxLeased = *c.MaxLeased
	}
	for _, added := range c.Tags {
		next.Tags = slices.DeleteFunc(next.Tags, func(t *fsmpb.Tag) bool { return t.Name == added.Name })
		next.Tags = append(next.Tags, added)
	}
	next.Tags = slices.DeleteFunc(next.Tags, func(t *fsmpb.Tag) bool { return slices.Contains(c.RemoveTags, t.Name) })
	slices.SortFunc(next.Tags, func(a, b *fsmpb.Tag) int { return cmp.Compare(a.Name, b.Name) })
	if slices.Contains(c.RemoveTags, "fastqueue.state") {
		next.DeployRecord = nil
	}
	m.separateRecord(next)
	changed := next.RetentionS != q.settings.RetentionS
	limit, period := q.settings.MaxPerPeriodPerGroup, q.periodMS()
	if q.settings = next; len(q.groupRates) > 0 && (limit != next.MaxPerPeriodPerGroup || period != q.periodMS()) {
		q.reviewFrom = 1
		m.wakeBy(q, "group rates", m.now)
	}
	m.giveSafeRules(q)
	if changed {
		m.unplan(q, "retention")
		if next.RetentionS > 0 && len(q.messages) > 0 {
			m.wakeBy(q, "retention", m.now)
		}
	}
	m.awaitRate(q)
}

// ownDeliverable counts the messages that receives could lease, apart from the limits of a whole limiter.
func (m *model) ownDeliverable(q *modelQueue) int {
	allowed := m.allowed(q)
	if x := q.next(nil); x != nil && x.resumes {
		for _, n := range q.resuming() {
			allowed += n
		}
	}
	return min(q.deliverable(), m.room(q), allowed)
}

// wantDeliverable checks the published number of messages that long polls wait for. It can be too low, but not 0, if the last
// change of the queue was in an earlier second, or if the queue is a member. A member that waits for its turn publishes 0.
func (m *model) wantDeliverable(t *rapid.T, f *FSM, name string, q *modelQueue) {
	want, l := int64(m.ownDeliverable(q)), m.limiterOf(q)
	if l != nil && l.ticketOf(wholeLimiter, q).isWaiting() {
		want = 0
	}
	got, ok := f.ReadyMessages(name)
	stale := (l != nil || q.settings.MaxPerSecond+q.settings.MaxPerPeriod > 0) && 0 < got && got < want
	overdue := q.timers["rate"] != 0 && q.timers["rate"] <= m.now // the next entry publishes it
	if ok == q.storesNothing() || got != want && !stale && !overdue {
		t.Fatalf("queue %s: %d messages can be received (%v), in the model %d", name, got, ok, want)
	}
}

// separateRecord knows the only entry of the record that the speaker draws.
func (m *model) separateRecord(s *fsmpb.QueueSettings) {
	i := slices.IndexFunc(s.Tags, func(t *fsmpb.Tag) bool { return t.Name == "fastqueue.state" })
	if i >= 0 && m.level >= setting.RecordLevel {
		s.DeployRecord = []*fsmpb.Tag{s.Tags[i]}
		s.Tags = slices.Delete(slices.Clone(s.Tags), i, i+1)
	}
}

func isAppTag(t *fsmpb.Tag) bool { return t.Name == "fastqueue.app" }
