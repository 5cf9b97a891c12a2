package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// groupRates checks that a timer will look at the recent deliveries of each group, and end each pause.
func (v *queueVerifier) groupRates() {
	all, paused, lines := v.q.rec.GroupRates, uint64(0), uint64(0)
	n := eachRecord(v.verifier, between(store.GroupRates(v.id)), func(key []byte, r *fsmpb.GroupRate) {
		if len(r.Line) > 0 {
			lines++
			v.lineOfGroup(store.Number(key), r)
		}
		if r.Pause != nil {
			paused++
		} else if len(r.Recent)+len(r.Line)+len(r.Holders) == 0 {
			v.damaged(key)
		}
		if !v.has(&v.reached.timeline, store.TimelineKey(v.id, byte(rated), r.DueMs, store.Number(key)), nil) {
			v.report("%s never looks at the rate under %q again", v.name, key)
		}
		v.wakesBy(store.DueGroupRate, r.DueMs)
	})
	v.counts(v.name, "groups with a rate", all.GetCount(), n)
	v.counts(v.name, "paused groups", all.GetPaused(), paused)
	v.counts(v.name, "lines of groups", all.GetLines(), lines)
	if until := earliest(v.q.rec.Pause.GetUntilMs(), v.q.rec.PlainPause.GetUntilMs()); until != 0 {
		v.wakesBy(store.DueRate, until)
	}
	if all.GetReviewFrom() != 0 {
		v.wakesBy(store.DueGroupRate, v.s.now)
	}
}

// limitOfGroup compares the record of a group with that of its rate.
func (v *queueVerifier) limitOfGroup(name string, g *group) {
	r := &fsmpb.GroupRate{}
	if v.q.rec.GroupRates.GetCount() > 0 {
		value, _ := v.Get(store.GroupRateKey(v.id, g.hash))
		if decode(value, r) != nil {
			return // groupRates reports it
		}
	}
	if g.rec.Paused != g.isBlocked(r) {
		v.report("%s has two records that disagree about its pause", name)
	}
	if g.rec.Limited && !r.Limited {
		v.report("%s is limited, although its rate allows deliveries", name)
	}
	if !g.rec.Limited && r.Limited {
		v.report("%s can deliver, although it has reached its rate", name)
	}
}
