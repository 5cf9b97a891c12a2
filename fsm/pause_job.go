package fsm

import (
	"cmp"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A job can pause its queue or its group for a time, for example after a 429. Unlike a rate, that
// also stops jobs that resume. It is no setting, so a deploy does not lift it.
//
// Pauses use the timers and records of rates, so a paused group costs receives nothing.

// maxQuietPause is the longest pause of a queue without a warning. Many APIs have hourly limits.
const maxQuietPause = time.Hour

// pauseBy applies the request of a job whose receipt is valid. The latest end wins.
func (s *state) pauseBy(q *queue, m *jobstate.Message, c *fsmpb.PauseRequest) {
	length := time.Duration(c.Seconds) * time.Second
	if length > limits.MaxJobPause {
		s.warn(errcode.WarnPauseShortened)
	} else if length > maxQuietPause && !c.Group {
		s.warn(errcode.WarnLongPause, strconv.Itoa(int(length.Minutes())))
	}
	pause := &fsmpb.JobPause{UntilMs: s.Now + min(length, limits.MaxJobPause).Milliseconds(), Job: m.Number}
	if q.isMember() { // all members call the same API
		q = q.limiter.q
	}
	s.touch(q)
	switch {
	case length == 0:
	case c.Group && m.Group == "":
		s.pausePlain(q, pause)
	case c.Group:
		s.pauseGroup(q, jobstate.HashOfGroup(m.Group), pause)
	case pause.UntilMs > q.Rec.Pause.GetUntilMs():
		q.Rec.Pause = pause
		s.awaitPause(q)
	}
}

// pausePlain pauses the jobs without a group. A limiter has no record of them, so each member gets the pause.
func (s *state) pausePlain(q *queue, pause *fsmpb.JobPause) {
	for _, one := range q.selfOrMembers() {
		if pause.UntilMs > one.Rec.PlainPause.GetUntilMs() {
			s.touch(one)
			one.Rec.PlainPause = pause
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

// awaitPause ends the pauses of a queue and of its jobs without a group, or sets the timer for that.
func (s *state) awaitPause(q *queue) {
	for _, pause := range [...]**fsmpb.JobPause{&q.Rec.Pause, &q.Rec.PlainPause} {
		if until := (*pause).GetUntilMs(); until > s.Now {
			s.schedule(q, store.DueRate, until)
		} else {
			*pause = nil
		}
	}
}

func (s *state) pauseGroup(q *queue, hash uint64, pause *fsmpb.JobPause) {
	q.Rec.GroupRates = cmp.Or(q.Rec.GroupRates, &fsmpb.GroupRates{})
	r, lifts := cmp.Or(s.groupRate(q, hash), &fsmpb.GroupRate{}), q.Rec.GroupRates.Lifts
	if r.Pause == nil {
		q.Rec.GroupRates.Paused++
		s.blockGroup(q, hash, &fsmpb.GroupRate{Pause: pause})
	}
	if r.Lifts != lifts || pause.UntilMs > r.Pause.GetUntilMs() {
		r.Pause, r.Lifts = pause, lifts
		s.reviewGroup(q, hash, r)
	}
}

// reviewPause ends the pause of a group if its time is over or it was lifted.
func (s *state) reviewPause(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if r.Pause != nil && (r.Pause.UntilMs <= s.Now || r.Lifts != q.Rec.GroupRates.Lifts) {
		r.Pause, r.Lifts = nil, 0
		q.Rec.GroupRates.Paused--
		s.blockGroup(q, hash, r)
	}
}

// blockGroup applies a change of the pause or the holders (group_hold.go) of a group.
func (s *state) blockGroup(q *queue, hash uint64, r *fsmpb.GroupRate) {
	if g := s.group(q, hash); g.Rec.Ready+g.Rec.Held > 0 {
		q.setBlocked(g, g.IsBlocked(r))
	}
}

func (q *queue) setBlocked(g *jobstate.Group, isBlocked bool) {
	if g.Rec.Paused == isBlocked {
		return
	}
	if g.Rec.Paused = isBlocked; isBlocked {
		q.Rec.PausedReady += g.Rec.Ready
	} else {
		q.Rec.PausedReady -= g.Rec.Ready
	}
	q.change(g)
}

// liftPauses ends all pauses that jobs have asked for. A timer reaches the groups.
func (s *state) liftPauses(q *queue) {
	q.Rec.Pause = nil
	for _, one := range q.selfOrMembers() {
		if one.Rec.PlainPause != nil {
			s.touch(one)
			one.Rec.PlainPause = nil
		}
	}
	if q.Rec.GroupRates.GetPaused() > 0 {
		q.Rec.GroupRates.Lifts++
		s.beginReview(q)
	}
}

func (q *queue) hasPause() bool {
	return q.Rec.Settings.GetPaused() != 0 || q.Rec.Pause != nil || q.Rec.PlainPause != nil || q.Rec.GroupRates.GetPaused() > 0
}
