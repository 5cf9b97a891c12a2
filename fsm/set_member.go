package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// The counters of a set change in the command that changes a member.

// setToJoin returns the set that a new message joins, or nil. parent is the job that the message follows, or nil. A follow-up job does
// not fail because its set is over, since its parent could then never finish. It fails if its set is missing, as after a typo.
func (s *state) setToJoin(by *access.Caller, name string, parent *jobstate.Message) (*set, *fsmpb.Error) {
	if name == "" {
		return nil, nil
	}
	t, err := s.setFor(by, name)
	followsMember := t != nil && parent != nil && parent.Set == t.rec.Id
	switch {
	case parent != nil && t == nil && !s.hasLostSet(parent):
		return nil, err
	case parent != nil && (t == nil || hasExpired(t.rec)), followsMember && t.rec.EndedMs != 0:
		return nil, nil
	case err != nil:
		return nil, err
	case hasExpired(t.rec):
		return nil, errcode.Reject(errcode.SetExpired)
	case t.rec.SealedMs != 0 && !followsMember:
		return nil, errcode.Reject(errcode.SetSealed)
	}
	return t, nil
}

// hasLostSet reports whether the set of a job was deleted. The job still passes on its name, which is no mistake.
func (s *state) hasLostSet(m *jobstate.Message) bool { return m.Set != 0 && s.sets.byID[m.Set] == nil }

// join counts a new member in a queue.
func (s *state) join(t *set, q *queue) {
	t.rec.Total++
	t.rec.JoinedMs = s.Now
	s.countOpen(t, q, 1)
}

// counting returns the set with an ID if it still counts its members, or nil. The counts of a set that has sent its message never change.
func (s *state) counting(id uint64) *set {
	if t := s.sets.byID[id]; t != nil && (t.rec.EndedMs == 0 || hasExpired(t.rec)) {
		return t
	}
	return nil
}

func (s *state) memberChanges(m *jobstate.Message, c *change) {
	if !c.ends() && !c.moves() && c.dies() == (m.State == jobstate.Dead) { // no counter changes
		return
	}
	g := guests{s, c.from}
	if c.outcome == jobstate.Cancelled {
		g.passToWaiting(m)
	}
	if m.PassedSets {
		return
	}
	for _, t := range s.setsOf(c.from, m) {
		if c.ends() {
			s.memberEnds(t, c.from, m, c.outcome)
		} else {
			s.memberReturns(t, c.from, c.to, m, c.dies())
		}
	}
	switch {
	case c.ends():
		g.removeAll(m)
	case c.dies() && c.moves(): // a job in a dead-letter queue is no member of its sets
		g.removeAll(m)
		m.Set, m.GuestOf = 0, ""
	case c.moves():
		g.move(m, c.to)
	}
}

// memberEnds counts a message that is about to be done, cancelled or expired. A dead member has ended before, and counts again only if
// its worker has finished it after all.
func (s *state) memberEnds(t *set, q *queue, m *jobstate.Message, how fsmpb.MessageState) {
	switch {
	case m.State == jobstate.Dead && how != jobstate.Done:
		return
	case m.State == jobstate.Dead:
		s.sets.touch(t)
		t.rec.Dead--
	default:
		s.countOpen(t, q, -1)
	}
	switch how {
	case jobstate.Done:
		t.rec.Done++
	case jobstate.Cancelled:
		t.rec.Cancelled++
	default:
		t.rec.Expired++
	}
}

// memberReturns counts a message that has left its state in q, and continues in the queue to.
func (s *state) memberReturns(t *set, q, to *queue, m *jobstate.Message, died bool) {
	wasDead := m.State == jobstate.Dead
	if wasDead == died && (died || to == q) {
		return
	}
	if died {
		t.rec.Dead++
	} else {
		s.countOpen(t, to, 1)
	}
	if wasDead {
		t.rec.Dead--
	} else {
		s.countOpen(t, q, -1)
	}
}

// cancelMembers counts all open members in a queue as cancelled, without reading them.
func (s *state) cancelMembers(q *queue) {
	affected := s.sets.byQueue[q.Rec.Id]
	for _, id := range slices.Sorted(maps.Keys(affected)) {
		t := affected[id]
		i, _ := t.openIn(q)
		n := t.rec.Open[i].Count
		t.rec.Cancelled += n
		if q.Rec.Leased > 0 {
			s.awaitQuiet(t)
		}
		s.countOpen(t, q, -int64(n))
	}
}

// openIn returns the position of a queue in Set.open, or where it belongs.
func (t *set) openIn(q *queue) (int, bool) {
	return slices.BinarySearchFunc(t.rec.Open, q.Rec.Id, func(o *fsmpb.OpenMembers, id uint64) int { return cmp.Compare(o.Queue, id) })
}

// countOpen adds n to the open members of a set in a queue.
func (s *state) countOpen(t *set, q *queue, n int64) {
	s.sets.touch(t)
	s.touch(q)
	q.Rec.Members += uint64(n)
	i, found := t.openIn(q)
	if !found {
		t.rec.Open = slices.Insert(t.rec.Open, i, &fsmpb.OpenMembers{Queue: q.Rec.Id})
		s.sets.link(t, q.Rec.Id)
		s.setError(t, nil) // it is no longer complete
	}
	if t.rec.Open[i].Count += uint64(n); t.rec.Open[i].Count > 0 {
		return
	}
	s.sets.unlink(t, q.Rec.Id)
	if t.rec.Open = slices.Delete(t.rec.Open, i, i+1); queuestate.SetIsComplete(t.rec) {
		s.sets.complete = append(s.sets.complete, t)
	}
}

// link records that a set has open members in a queue.
func (all *sets) link(t *set, queue uint64) {
	if all.byQueue[queue] == nil {
		all.byQueue[queue] = map[uint64]*set{}
	}
	all.byQueue[queue][t.rec.Id] = t
}

func (all *sets) unlink(t *set, queue uint64) {
	if delete(all.byQueue[queue], t.rec.Id); len(all.byQueue[queue]) == 0 {
		delete(all.byQueue, queue)
	}
}
