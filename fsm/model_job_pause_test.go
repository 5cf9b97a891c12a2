package fsm

import (
	"cmp"
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (q *modelQueue) isPaused(group string) bool {
	r := q.groupRates[group]
	return group == "" && q.plainPause != nil || r != nil && (r.pause != nil || r.erasureMS != 0 || q.isHeld(group))
}

// pauseBy follows a successful write with a receipt. c can be nil.
func (m *model) pauseBy(q *modelQueue, x *modelMessage, c *fsmpb.PauseRequest) {
	if c == nil {
		return
	}
	m.advise(c.Seconds > 86_400, errcode.WarnPauseShortened)
	m.advise(!c.Group && c.Seconds > 3_600 && c.Seconds <= 86_400, errcode.WarnLongPause, fmt.Sprint(c.Seconds/60))
	if c.Seconds == 0 {
		return
	}
	q = cmp.Or(m.limiterOf(q), q)
	pause := &fsmpb.JobPause{Job: x.number, UntilMs: m.now + 1000*int64(min(c.Seconds, 86_400))}
	if !c.Group {
		m.note("a shorter pause changes nothing", pause.UntilMs < q.pause.GetUntilMs())
		if pause.UntilMs > q.pause.GetUntilMs() {
			q.pause = pause
			m.lookAtPause(q)
		}
		return
	}
	if x.group == "" {
		for _, one := range m.selfOrMembers(q) {
			if pause.UntilMs > one.plainPause.GetUntilMs() {
				one.plainPause = pause
				m.lookAtPause(one)
			}
		}
		return
	}
	m.note("a group at its rate is paused", q.isAtRate(x.group))
	r := cmp.Or(q.groupRates[x.group], &modelGroupRate{})
	if r.lifted || pause.UntilMs > r.pause.GetUntilMs() {
		r.pause, r.lifted, q.groupRates[x.group] = pause, false, r
		m.lookAtGroup(q, x.group)
	}
}

func (m *model) selfOrMembers(q *modelQueue) []*modelQueue {
	if q.settings.Limiter != 0 {
		return m.membersOf(q)
	}
	return []*modelQueue{q}
}

func (m *model) lookAtPause(q *modelQueue) {
	if q.plainPause.GetUntilMs() <= m.now {
		q.plainPause = nil
	} else {
		m.wakeBy(q, "rate", q.plainPause.UntilMs)
	}
	if q.pause.GetUntilMs() <= m.now {
		q.pause = nil
	} else {
		m.wakeBy(q, "rate", q.pause.UntilMs)
	}
}

func (m *model) liftPauses(q *modelQueue) {
	q.pause = nil
	for _, one := range m.selfOrMembers(q) {
		one.plainPause = nil
	}
	for _, r := range q.groupRates {
		if r.pause != nil {
			m.note("the pause of a group is lifted", true)
			r.lifted, q.reviewFrom = true, 1
			m.wakeBy(q, "group rates", m.now)
		}
	}
}

func (q *modelQueue) pausedGroups() (groups, ready uint64) {
	if q.plainPause != nil {
		groups++
	}
	for _, r := range q.groupRates {
		if r.pause != nil {
			groups++
		}
	}
	for _, x := range q.messages {
		if x.place == "ready" && q.isPaused(x.group) {
			ready++
		}
	}
	return groups, ready
}

// pauseByJobs lets old and new jobs ask for pauses, some of which last into the next actions.
func (c *comparison) pauseByJobs(t *rapid.T) {
	c.prepareQueues(t)
	c.pauseBesideHiddenRecord(t)
	for range 3 {
		number := c.jobToFollow(t)
		queue, r := c.lease(t, number)
		if r == nil {
			continue
		}
		lift := func() *fsmpb.Command { return updateQueue(&fsmpb.UpdateQueue{Name: queue, LiftPauses: true}) }
		longest := uint32(0)
		for range draw(t, "pauses", 1, 4) {
			pause := &fsmpb.PauseRequest{Group: !rarely(t, "queue", 3), Seconds: one(t, "seconds", []uint32{2, 5, 20, 0, 1 << 31, 7_200})}
			longest = max(longest, pause.Seconds)
			write := commandOf(c.speaker.users[0], queue, one(t, "write", []*fsmpb.Operation{
				{Change: &fsmpb.VisibilityChange{Receipt: r, Pause: pause, Renewal: true, VisibilityTimeoutS: 5}},
				{Change: &fsmpb.VisibilityChange{Receipt: r, Pause: pause, Renewal: true, Step: &fsmpb.Step{Name: "x"}}},
				{Return: &fsmpb.MessageReturn{Receipt: r, Pause: pause, Error: "429", DelayS: new(uint32(1))}},
				{Return: &fsmpb.MessageReturn{Receipt: r, Pause: pause, Wait: &fsmpb.Wait{Kind: sleepEntry, Name: "z"}, DelayS: new(uint32(1))}},
				{Return: &fsmpb.MessageReturn{Receipt: r, Pause: pause, Dead: true}},
				{Return: &fsmpb.MessageReturn{Receipt: r, Pause: pause, Queue: c.speaker.queue(t)}},
			}))
			if first := lift(); rarely(t, "lifted in the same entry", 4) {
				first.Principal = write.Principal
				c.add(c.speaker.now, []*fsmpb.Command{first, write})
			} else {
				c.say(t, write)
			}
			if !pause.Group && pause.Seconds > 0 {
				shorter := &fsmpb.VisibilityChange{Receipt: r, Pause: &fsmpb.PauseRequest{Seconds: 1}, Renewal: true, VisibilityTimeoutS: 5}
				c.add(c.speaker.now, []*fsmpb.Command{commandOf(c.speaker.users[0], queue, &fsmpb.Operation{Change: shorter})})
			}
			c.say(t, one(t, "next", []*fsmpb.Command{receive(queue, 3), tick(), receive(queue, 1), purgeQueue(queue)}))
		}
		c.interfere(t, []uint64{number})
		c.check(t)
		if longest > 20 {
			c.say(t, lift())
		}
	}
}

// pauseBesideHiddenRecord lets a new job pause the queue of a job with a hidden record, because those are rare.
func (c *comparison) pauseBesideHiddenRecord(t *rapid.T) {
	for _, x := range c.model.jobs() {
		if q, _ := c.model.locate(x.number); q != nil && x.hasHiddenRecord() {
			urgent := withBody("pauses")
			urgent.Priority, urgent.Group = limits.MaxPriority, "pauser"
			c.say(t, sendAll(c.model.nameOf(q), urgent))
			c.work(t, c.model.sent, &fsmpb.MessageReturn{Pause: &fsmpb.PauseRequest{Seconds: 2}})
			return
		}
	}
}
