package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A group with deliveries in the last rate_period has a record of them. At max_per_period_per_group, it is limited: it loses its
// turn, so that no receive has to pass over it. A timeline says when each group may deliver again, or when its record is obsolete.
// The records outlast the messages of their groups, also after a purge. Messages without a group have no such limit.

// rated is the timeline of the groups with a record. Its items have the hash of a group in place of a number.
const rated = fsmpb.MessageState(store.DueGroupRate)

// reviewCost is how many timers the review of one group counts for. Many groups can be due at once, and must not delay others.
const reviewCost = 4

func (q *queueRecord) groupRate() rate {
	return perPeriod(q.rec.Settings, q.rec.Settings.GetMaxPerPeriodPerGroup())
}

// groupRate returns the record of a group, or nil.
func (s *state) groupRate(q *queue, hash uint64) *fsmpb.GroupRate {
	if q.rec.GroupRates.GetCount() == 0 || hash == 0 {
		return nil
	}
	if l := q.asLimiter(); l != nil && l.lastHash == hash {
		return l.lastRate
	}
	key := store.GroupRateKey(q.rec.Id, hash)
	value, ok := s.batch.Get(key)
	if !ok {
		return nil
	}
	r := &fsmpb.GroupRate{}
	s.decode(key, value, r)
	return r
}

// countGroupRate counts a delivery of a group.
func (s *state) countGroupRate(q *queue, g *group) {
	if q.rec.Settings.GetMaxPerPeriodPerGroup() == 0 || g.hash == 0 {
		return
	}
	if q.rec.GroupRates == nil {
		q.rec.GroupRates = &fsmpb.GroupRates{}
	}
	r := s.groupRate(q, g.hash)
	if r == nil {
		r = &fsmpb.GroupRate{}
	}
	r.Recent = q.groupRate().withEvent(r.Recent, s.now)
	s.reviewGroup(q, g.hash, r)
}

// reviewGroup decides whether a group is limited now, and stores or deletes its record.
func (s *state) reviewGroup(q *queue, hash uint64, r *fsmpb.GroupRate) {
	rate, limited, due := q.groupRate(), false, int64(0)
	if n := len(r.Recent); n > 0 && rate.limit > 0 && r.Recent[n-1].LastMs+rate.periodMS > s.now {
		idle := r.Recent[n-1].LastMs + rate.periodMS
		events, until := rate.allows(r.Recent, s.now)
		switch limited = events == 0; {
		case limited:
			due = until
		case r.DueMs > s.now: // an early look is cheaper than a new item for each delivery
			due = min(r.DueMs, idle)
		default:
			due = idle
		}
	}
	if s.reviewPause(q, hash, r); r.Pause != nil {
		due = r.Pause.UntilMs
	}
	if len(r.Holders) > 0 {
		due = earliest(due, s.now+keyRecheck.Milliseconds())
	}
	due = earliest(due, q.groupLineDue(r, s.now))
	if limited != r.Limited {
		if g := s.group(q, hash); g.rec.Ready+g.rec.Held > 0 {
			g.rec.Limited = limited
			q.change(g)
		}
	}
	key, isNew := store.GroupRateKey(q.rec.Id, hash), r.DueMs == 0
	s.listGroupRate(q, hash, r.DueMs, due)
	switch r.Limited, r.DueMs = limited, due; {
	case due == 0:
		s.batch.Delete(key)
		r = nil
	case isNew:
		s.batch.Add(key, s.encode(r))
	default:
		s.batch.Set(key, s.encode(r))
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
		s.batch.Delete(store.TimelineKey(q.rec.Id, byte(rated), from, hash))
		q.rates.remove(moment{from, hash})
		q.rec.GroupRates.Count--
	}
	if to != 0 {
		s.batch.Add(store.TimelineKey(q.rec.Id, byte(rated), to, hash), nil)
		q.rates.insert(moment{to, hash})
		q.rec.GroupRates.Count++
		s.schedule(q, store.DueGroupRate, to)
	}
}

// groupRatesChanged begins a review of all groups if an update has changed their rate.
func (s *state) groupRatesChanged(q *queue, before *fsmpb.QueueSettings) {
	if q.rec.GroupRates.GetCount() > 0 && q.groupRate() != perPeriod(before, before.GetMaxPerPeriodPerGroup()) {
		s.beginReview(q)
	}
}

func (s *state) beginReview(q *queue) {
	q.rec.GroupRates.ReviewFrom = 1
	s.schedule(q, store.DueGroupRate, s.now)
}

// groupRatesDue reviews the groups of one turn: those that have not seen new settings, or else those whose time has come.
func (s *state) groupRatesDue(q *queue) (handled int, more bool) {
	s.touch(q)
	if q.rec.GroupRates.ReviewFrom != 0 {
		return s.continueReview(q), true
	}
	for ; ; handled += reviewCost {
		first, ok := s.firstMoment(q, rated)
		switch {
		case !ok:
			return max(1, handled), false
		case first.at > s.now:
			s.schedule(q, store.DueGroupRate, first.at)
			return max(1, handled), false
		case handled >= s.budget.duePerTurn:
			return handled, true
		}
		s.reviewGroup(q, first.number, s.groupRate(q, first.number))
		s.releaseGroup(q, first.number, s.isPurged)
		handled += s.breakCycles(q, first.number)
	}
}

func (s *state) continueReview(q *queue) (handled int) {
	all, most := q.rec.GroupRates, max(1, s.budget.duePerTurn/reviewCost)
	var hashes []uint64
	_, upper := store.GroupRates(q.rec.Id)
	s.batch.Scan(store.GroupRateKey(q.rec.Id, all.ReviewFrom), upper, func(key, _ []byte) bool {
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
	if q.rec.GroupRates == nil {
		return
	}
	s.unschedule(q, store.DueGroupRate)
	if q.rec.GroupRates.Count > 0 {
		s.batch.DeleteRange(store.GroupRates(q.rec.Id))
		s.batch.DeleteRange(store.Timeline(q.rec.Id, byte(rated)))
	}
}
