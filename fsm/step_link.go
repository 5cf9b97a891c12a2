package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A parent has a link to each child that has failed, is being retried, or that the parent may have
// to end. The link follows the child through its moves, and a family record follows the parent, so
// neither has to guess where the other is. Links belong to no queue, so they outlast a purge. A link
// ends with the success or the replacement of its child, or by a timer after the end of its parent.

// link returns the link from a parent to a child, or nil.
func (s *state) link(parent, child uint64) *fsmpb.Link {
	key := store.LinkKey(parent, child)
	value, ok := s.batch.Get(key)
	if !ok {
		return nil
	}
	link := &fsmpb.Link{}
	s.decode(key, value, link)
	return link
}

// addLink gives a parent a new link. The caller stores the state of the parent.
func (s *state) addLink(q *queue, parent *message, child uint64, link *fsmpb.Link) {
	if parent.links == 0 {
		s.batch.Add(store.FamilyKey(parent.number), s.encode(&fsmpb.Family{Queue: q.rec.Id}))
		s.addToList(s.parentsIn(q), parent.number, nil)
	}
	parent.links++
	s.batch.Add(store.LinkKey(parent.number, child), s.encode(link))
}

// removeLink returns the link that it has removed, or nil. The caller stores the state of the parent.
func (s *state) removeLink(q *queue, parent *message, child uint64) *fsmpb.Link {
	if parent.links == 0 {
		return nil
	}
	link := s.link(parent.number, child)
	if link == nil {
		return nil
	}
	s.batch.Delete(store.LinkKey(parent.number, child))
	parent.links--
	if parent.links == 0 {
		s.batch.Delete(store.FamilyKey(parent.number))
		s.removeFromList(s.parentsIn(q), parent.number)
	}
	return link
}

// childMoves points the link to a child at its new queue, and also a report of this command.
func (s *state) childMoves(m *message, c *change) {
	parent := s.content(c.from, m.number).Parent.GetNumber()
	if link := s.link(parent, m.number); link != nil {
		link.Queue = c.to.rec.Id
		s.batch.Set(store.LinkKey(parent, m.number), s.encode(link))
	}
	for i := 0; m.child == reportedChild && i < len(s.reports); i++ {
		if s.reports[i].child == m.number {
			s.reports[i].nowIn = c.to.rec.Id
		}
	}
}

// childBegins notes a step or wait of a child whose end may not report it: a bound child can be
// purged, and a redone one has reported already.
func (s *state) childBegins(q *queue, m *message) {
	key, parent := store.ChildKey(q.rec.Steps.GetChildList(), m.number), &fsmpb.Parent{}
	if m.child == reportedChild {
		parent = s.content(q, m.number).Parent
	} else if s.decode(key, s.storedRecord(key), parent); parent.Call == "" {
		return
	}
	if link := s.link(parent.Number, m.number); link != nil {
		link.Began = true
		s.batch.Set(store.LinkKey(parent.Number, m.number), s.encode(link))
	}
}

// family returns the record of a parent with links, or nil.
func (s *state) family(parent uint64) *fsmpb.Family {
	key := store.FamilyKey(parent)
	value, ok := s.batch.Get(key)
	if !ok {
		return nil
	}
	family := &fsmpb.Family{}
	s.decode(key, value, family)
	return family
}

// locateParent is locate for the parent of a child.
func (s *state) locateParent(p *fsmpb.Parent) (*queue, message) {
	if family := s.family(p.GetNumber()); family != nil {
		return s.locate(s.byID[family.Queue], p.Number)
	}
	return s.locate(s.queues[p.GetQueue()], p.GetNumber())
}

// waitingParent returns the parent that waits for m. Otherwise it returns no queue.
func (s *state) waitingParent(q *queue, m *message) (*queue, message) {
	if m.child != openChild {
		return nil, message{}
	}
	key, named := store.ChildKey(q.rec.Steps.GetChildList(), m.number), &fsmpb.Parent{}
	s.decode(key, s.storedRecord(key), named)
	return s.locateParent(named)
}

// rootOf returns the topmost job that waits for m through its children, or m itself.
func (s *state) rootOf(q *queue, m *message) (*queue, *message) {
	for range maxCycleSearch {
		in, parent := s.waitingParent(q, m)
		if in == nil {
			break
		}
		q, m = in, &parent
	}
	return q, m
}

// parentChanges follows a job with links to another queue, or leaves its links to a timer.
func (s *state) parentChanges(m *message, c *change) {
	switch {
	case c.ends():
		s.removeFromList(s.parentsIn(c.from), m.number)
		s.endFamily(m.number, &fsmpb.Family{RolledBack: m.phase == sagaRolledBack})
		m.links = 0
	case c.moves():
		s.removeFromList(s.parentsIn(c.from), m.number)
		s.addToList(s.parentsIn(c.to), m.number, nil)
		s.batch.Set(store.FamilyKey(m.number), s.encode(&fsmpb.Family{Queue: c.to.rec.Id}))
	}
}

// endFamily sets the timer that releases the children of a parent.
func (s *state) endFamily(parent uint64, family *fsmpb.Family) {
	s.batch.Set(store.FamilyKey(parent), s.encode(family))
	s.addDue(store.Due{At: s.now, Kind: store.DueFamily, Owner: parent})
}

// linkedChildren returns up to most children of a parent, from a number on.
func (s *state) linkedChildren(parent, from uint64, most int) (children []uint64) {
	lower, upper := store.Links(parent, from)
	s.batch.Scan(lower, upper, func(key, _ []byte) bool {
		children = append(children, store.Number(key))
		return len(children) < most
	})
	return children
}

// familyDue releases up to maxDuePerTurn children of a parent that has ended.
func (s *state) familyDue(parent uint64) (handled int) {
	family := s.family(parent)
	children := s.linkedChildren(parent, family.Next, s.budget.duePerTurn+1)
	s.withdrawn = 0
	for i, number := range children {
		if i+s.withdrawn >= s.budget.duePerTurn {
			family.Next = number
			s.endFamily(parent, family)
			return i + s.withdrawn
		}
		link := s.link(parent, number)
		s.batch.Delete(store.LinkKey(parent, number))
		s.release(link, number, family.RolledBack)
	}
	s.batch.Delete(store.FamilyKey(parent))
	return max(1, len(children)+s.withdrawn)
}

// release ends a bound child whose link is removed. One that has begun is stopped, so that it can
// clean up. Dead letters stay for their handler, and so does a child that an operator has redone.
func (s *state) release(link *fsmpb.Link, number uint64, hasRolledBack bool) {
	if !link.Bound {
		return
	}
	switch q, m := s.locate(s.byID[link.Queue], number); {
	case q == nil || m.source != "":
	case m.child == openChild && (m.counted || m.isSaga() || q.isInterruptible(&m)) && (m.began || m.state == leased):
		if !m.began {
			m.forbidRetry()
		}
		s.stopJob(q, &m, stopText(stopByParent, ""))
	case m.child == openChild || m.state == dead && !s.staysDead(q, &m, hasRolledBack):
		s.discardChild(q, &m)
	}
}

// awaitsRetry reports whether a child has died while it cleaned up after its stop. It then outlasts
// its parent, and a retry continues the clean-up.
func (s *state) awaitsRetry(q *queue, m *message) bool {
	if m.state != dead || m.stop != stopRecorded || m.isSaga() || m.source != "" {
		return false
	}
	return s.hasQueueOfJobs(s.content(q, m.number).Parent.GetQueue())
}

// discardChild ends a child that its parent no longer needs.
func (s *state) discardChild(q *queue, m *message) {
	if m.isSaga() { // a cancel would erase its compensations
		s.stopJob(q, m, stopText(stopByParent, ""))
	} else {
		s.finish(q, m, cancelled, "")
	}
}
