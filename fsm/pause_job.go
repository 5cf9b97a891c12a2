package fsm

import (
	"cmp"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A job can pause its queue or its group for a time, for example after a 429. Unlike a rate, that
// also stops jobs that resume. It is no setting, so a deploy does not lift it.
//
// Pauses use the timers and records of rates, so a paused group costs receives nothing.

// maxQuietPause is the longest pause of a queue without a warning. Many APIs have hourly limits.
const maxQuietPause = time.Hour

// pauseBy applies the request of a job whose receipt is valid. The latest end wins.
func (s *state) pauseBy(q *queue, m *message, c *fsmpb.PauseRequest) {
	length := time.Duration(c.Seconds) * time.Second
	if length > MaxJobPause {
		s.warn(WarnPauseShortened)
	} else if length > maxQuietPause && !c.Group {
		s.warn(WarnLongPause, strconv.Itoa(int(length.Minutes())))
	}
	pause := &fsmpb.JobPause{UntilMs: s.now + min(length, MaxJobPause).Milliseconds(), Job: m.number}
	if q.isMember() { // all members call the same API
		q = q.limiter.q
	}
	s.touch(q)
	switch {
	case length == 0:
	case c.Group && m.group == "":
		s.pausePlain(q, pause)
	case c.Group:
		s.pauseGroup(q, hashOfGroup(m.group), pause)
	case pause.UntilMs > q.rec.Pause.GetUntilMs():
		q.rec.Pause = pause
		s.awaitPause(q)
	}
}

// pausePlain pauses the jobs without a group. A limiter has no record of them, so each member gets the pause.
func (s *state) pausePlain(q *queue, pause *fsmpb.JobPause) {
	for _, one := range q.selfOrMembers() {
		if pause.UntilMs > one.rec.PlainPause.GetUntilMs() {
			s.touch(one)
			one.rec.PlainPause = pause
			s.awaitPause(one)
		}
	}
}

func (q *queue) selfOrMembers() []*queue {
	if l := q.asLimiter(); l != nil {
		return l.members
	}
	return []*queue{q}
}

// plainReady returns how many ready jobs without a group a queue can deliver.
func plainReady(q *fsmpb.Queue) uint64 {
	if q.PlainPause != nil {
		return 0
	}
	return q.Plain.GetReady()
}

// awaitPause ends the pauses of a queue and of its jobs without a group, or sets the timer for that.
func (s *state) awaitPause(q *queue) {
	for _, pause := range [...]**fsmpb.JobPause{&q.rec.Pause, &q.rec.PlainPause} {
		if until := (*pause).GetUntilMs(); until > s.now {
			s.schedule(q, store.DueRate, until)
		} else {
			*pause = nil
		}
	}
}

func (s *state) pauseGroup(q *queue, hash uint64, pause *fsmpb.JobPause) {
	q.rec.GroupRates = cmp.Or(q.rec.GroupRates, &fsmpb.GroupRates{})
	r, lifts := cmp.Or(s.groupRate(q, hash), &fsmpb.GroupRate{}), q.rec.GroupRates.Lifts
	if r.Pause == nil {
		q.rec.GroupRates.Paused++
		s.blockGroup(q, hash, &fsmpb.GroupRate{Pause: pause})
	}
	if r.Lifts != lifts || pause.UntilMs > r.Pause.GetUntilMs() {
		r.Pause, r.Lifts = pause, lifts
		s.reviewGroup(q, hash, r)
	}
}

// reviewPause ends the pause of a group if its time is over or it was lifted.
func (s *state) reviewPause(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if r.Pause != nil && (r.Pause.UntilMs <= s.now || r.Lifts != q.rec.GroupRates.Lifts) {
		r.Pause, r.Lifts = nil, 0
		q.rec.GroupRates.Paused--
		s.blockGroup(q, hash, r)
	}
}

// blockGroup applies a change of the pause or the holders (group_hold.go) of a group.
func (s *state) blockGroup(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if g := s.group(q, hash); g.rec.Ready+g.rec.Held > 0 {
		q.setBlocked(g, g.isBlocked(r))
	}
}

func (q *queue) setBlocked(g *group, isBlocked bool) {
	if g.rec.Paused == isBlocked {
		return
	}
	if g.rec.Paused = isBlocked; isBlocked {
		q.rec.PausedReady += g.rec.Ready
	} else {
		q.rec.PausedReady -= g.rec.Ready
	}
	q.change(g)
}

// liftPauses ends all pauses that jobs have asked for. A timer reaches the groups.
func (s *state) liftPauses(q *queue) {
	q.rec.Pause = nil
	for _, one := range q.selfOrMembers() {
		if one.rec.PlainPause != nil {
			s.touch(one)
			one.rec.PlainPause = nil
		}
	}
	if q.rec.GroupRates.GetPaused() > 0 {
		q.rec.GroupRates.Lifts++
		s.beginReview(q)
	}
}

func (q *queue) hasPause() bool {
	return q.rec.Settings.GetPaused() != 0 || q.rec.Pause != nil || q.rec.PlainPause != nil || q.rec.GroupRates.GetPaused() > 0
}
