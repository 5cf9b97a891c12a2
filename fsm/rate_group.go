package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A group with deliveries in the last rate_period has a record of them. At max_per_period_per_group, it is limited: it loses its
// turn, so that no receive has to pass over it. A timeline says when each group may deliver again, or when its record is obsolete.
// The records outlast the messages of their groups, also after a purge. Messages without a group have no such limit.

// reviewCost is how many timers the review of one group counts for. Many groups can be due at once, and must not delay others.
const reviewCost = 4

// groupRate returns the record of a group, or nil.
func (s *state) groupRate(q *queue, hash uint64) *fsmpb.GroupRate {
	if q.Rec.GroupRates.GetCount() == 0 || hash == 0 {
		return nil
	}
	if l := q.asLimiter(); l != nil && l.lastHash == hash {
		return l.lastRate
	}
	key := store.GroupRateKey(q.Rec.Id, hash)
	value, ok := s.Batch.Get(key)
	if !ok {
		return nil
	}
	r := &fsmpb.GroupRate{}
	s.Decode(key, value, r)
	return r
}

// countGroupRate counts a delivery of a group.
func (s *state) countGroupRate(q *queue, g *jobstate.Group) {
	if q.Rec.Settings.GetMaxPerPeriodPerGroup() == 0 || g.Hash == 0 {
		return
	}
	if q.Rec.GroupRates == nil {
		q.Rec.GroupRates = &fsmpb.GroupRates{}
	}
	r := s.groupRate(q, g.Hash)
	if r == nil {
		r = &fsmpb.GroupRate{}
	}
	r.Recent = q.GroupRate().WithEvent(r.Recent, s.Now)
	s.reviewGroup(q, g.Hash, r)
}

// reviewGroup decides whether a group is limited now, and stores or deletes its record.
func (s *state) reviewGroup(q *queue, hash uint64, r *fsmpb.GroupRate) {
	rate, limited, due := q.GroupRate(), false, int64(0)
	if n := len(r.Recent); n > 0 && rate.Limit > 0 && r.Recent[n-1].LastMs+rate.PeriodMS > s.Now {
		idle := r.Recent[n-1].LastMs + rate.PeriodMS
		events, until := rate.Allows(r.Recent, s.Now)
		switch limited = events == 0; {
		case limited:
			due = until
		case r.DueMs > s.Now: // an early look is cheaper than a new item for each delivery
			due = min(r.DueMs, idle)
		default:
			due = idle
		}
	}
	if s.reviewPause(q, hash, r); r.Pause != nil {
		due = r.Pause.UntilMs
	}
	if r.ErasureMs != 0 && r.ErasureMs <= s.Now {
		r.ErasureMs = 0
		s.blockGroup(q, hash, r)
	}
	due = queuestate.Earliest(due, r.ErasureMs)
	if len(r.Holders) > 0 {
		due = queuestate.Earliest(due, s.Now+keyRecheck.Milliseconds())
	}
	due = queuestate.Earliest(due, q.GroupLineDue(r, s.Now))
	if limited != r.Limited {
		if g := s.group(q, hash); g.Rec.Ready+g.Rec.Held > 0 {
			g.Rec.Limited = limited
			q.change(g)
		}
	}
	key, isNew := store.GroupRateKey(q.Rec.Id, hash), r.DueMs == 0
	s.listGroupRate(q, hash, r.DueMs, due)
	switch r.Limited, r.DueMs = limited, due; {
	case due == 0:
		s.Batch.Delete(key)
		r = nil
	case isNew:
		s.Batch.Add(key, s.Encode(r))
	default:
		s.Batch.Set(key, s.Encode(r))
	}
	if l := q.asLimiter(); l != nil {
		l.lastHash, l.lastRate = hash, r
		if len(r.GetLine()) > 0 { // a refund, a pause or the time may have changed its room
			l.noteGroup(groupChange{hash: hash})
		}
	}
}

// listGroupRate moves a group from one time of the timeline to another. 0 means that it is not there.
func (s *state) listGroupRate(q *queue, hash uint64, from, to int64) {
	if from == to {
		return
	}
	if from != 0 {
		s.Batch.Delete(store.TimelineKey(q.Rec.Id, byte(queuestate.Rated), from, hash))
		q.rates.remove(jobstate.Moment{At: from, Number: hash})
		q.Rec.GroupRates.Count--
	}
	if to != 0 {
		s.Batch.Add(store.TimelineKey(q.Rec.Id, byte(queuestate.Rated), to, hash), nil)
		q.rates.insert(jobstate.Moment{At: to, Number: hash})
		q.Rec.GroupRates.Count++
		s.schedule(q, store.DueGroupRate, to)
	}
}

// groupRatesChanged begins a review of all groups if an update has changed their rate.
func (s *state) groupRatesChanged(q *queue, before *fsmpb.QueueSettings) {
	if q.Rec.GroupRates.GetCount() > 0 && q.GroupRate() != queuestate.PerPeriod(before, before.GetMaxPerPeriodPerGroup()) {
		s.beginReview(q)
	}
}

func (s *state) beginReview(q *queue) {
	q.Rec.GroupRates.ReviewFrom = 1
	s.schedule(q, store.DueGroupRate, s.Now)
}

// groupRatesDue reviews the groups of one turn: those that have not seen new settings, or else those whose time has come.
func (s *state) groupRatesDue(q *queue) (handled int, more bool) {
	s.touch(q)
	if q.Rec.GroupRates.ReviewFrom != 0 {
		return s.continueReview(q), true
	}
	for ; ; handled += reviewCost {
		first, ok := s.firstMoment(q, queuestate.Rated)
		switch {
		case !ok:
			return max(1, handled), false
		case first.At > s.Now:
			s.schedule(q, store.DueGroupRate, first.At)
			return max(1, handled), false
		case handled >= s.budget.duePerTurn:
			return handled, true
		}
		s.reviewGroup(q, first.Number, s.groupRate(q, first.Number))
		s.releaseGroup(q, first.Number, s.isPurged)
		handled += s.breakCycles(q, first.Number)
	}
}

func (s *state) continueReview(q *queue) (handled int) {
	all, most := q.Rec.GroupRates, max(1, s.budget.duePerTurn/reviewCost)
	var hashes []uint64
	_, upper := store.GroupRates(q.Rec.Id)
	s.Batch.Scan(store.GroupRateKey(q.Rec.Id, all.ReviewFrom), upper, func(key, _ []byte) bool {
		hashes = append(hashes, store.Number(key))
		return len(hashes) <= most
	})
	if all.ReviewFrom = 0; len(hashes) > most {
		all.ReviewFrom, hashes = hashes[most], hashes[:most]
	}
	for _, hash := range hashes {
		s.reviewGroup(q, hash, s.groupRate(q, hash))
		q.asLimiter().recheckGroup(hash)
	}
	return max(1, len(hashes)*reviewCost)
}

// deleteGroupRates deletes the records of a queue that is deleted.
func (s *state) deleteGroupRates(q *queue) {
	if q.Rec.GroupRates == nil {
		return
	}
	s.unschedule(q, store.DueGroupRate)
	if q.Rec.GroupRates.Count > 0 {
		s.Batch.DeleteRange(store.GroupRates(q.Rec.Id))
		s.Batch.DeleteRange(store.Timeline(q.Rec.Id, byte(queuestate.Rated)))
	}
}
