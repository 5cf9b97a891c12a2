package fsm

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A parent has a link to each child that has failed, is being retried, or that the parent may have
// to end. The link follows the child through its moves, and a family record follows the parent, so
// neither has to guess where the other is. Links belong to no queue, so they outlast a purge. A link
// ends with the success or the replacement of its child, or by a timer after the end of its parent.

// link returns the link from a parent to a child, or nil.
func (s *state) link(parent, child uint64) *fsmpb.Link {
	key := store.LinkKey(parent, child)
	value, ok := s.Batch.Get(key)
	if !ok {
		return nil
	}
	link := &fsmpb.Link{}
	s.Decode(key, value, link)
	return link
}

// addLink gives a parent a new link. The caller stores the state of the parent.
func (s *state) addLink(q *queue, parent *jobstate.Message, child uint64, link *fsmpb.Link) {
	if parent.Links == 0 {
		s.Batch.Add(store.FamilyKey(parent.Number), s.Encode(&fsmpb.Family{Queue: q.Rec.Id}))
		s.addToList(s.parentsIn(q), parent.Number, nil)
	}
	parent.Links++
	s.Batch.Add(store.LinkKey(parent.Number, child), s.Encode(link))
}

// removeLink returns the link that it has removed, or nil. The caller stores the state of the parent.
func (s *state) removeLink(q *queue, parent *jobstate.Message, child uint64) *fsmpb.Link {
	if parent.Links == 0 {
		return nil
	}
	link := s.link(parent.Number, child)
	if link == nil {
		return nil
	}
	s.Batch.Delete(store.LinkKey(parent.Number, child))
	parent.Links--
	if parent.Links == 0 {
		s.Batch.Delete(store.FamilyKey(parent.Number))
		s.removeFromList(s.parentsIn(q), parent.Number)
	}
	return link
}

// childMoves points the link to a child at its new queue, and also a report of this command.
func (s *state) childMoves(m *jobstate.Message, c *change) {
	parent := s.content(c.from, m.Number).Parent.GetNumber()
	if link := s.link(parent, m.Number); link != nil {
		link.Queue = c.to.Rec.Id
		s.Batch.Set(store.LinkKey(parent, m.Number), s.Encode(link))
	}
	for i := 0; m.Child == jobstate.ReportedChild && i < len(s.reports); i++ {
		if s.reports[i].child == m.Number {
			s.reports[i].nowIn = c.to.Rec.Id
		}
	}
}

// childBegins notes a step or wait of a child whose end may not report it: a bound child can be
// purged, and a redone one has reported already.
func (s *state) childBegins(q *queue, m *jobstate.Message) {
	key, parent := store.ChildKey(q.Rec.Steps.GetChildList(), m.Number), &fsmpb.Parent{}
	if m.Child == jobstate.ReportedChild {
		parent = s.content(q, m.Number).Parent
	} else if s.Decode(key, s.StoredRecord(key), parent); parent.Call == "" {
		return
	}
	if link := s.link(parent.Number, m.Number); link != nil {
		link.Began = true
		s.Batch.Set(store.LinkKey(parent.Number, m.Number), s.Encode(link))
	}
}

// family returns the record of a parent with links, or nil.
func (s *state) family(parent uint64) *fsmpb.Family {
	key := store.FamilyKey(parent)
	value, ok := s.Batch.Get(key)
	if !ok {
		return nil
	}
	family := &fsmpb.Family{}
	s.Decode(key, value, family)
	return family
}

// locateParent is locate for the parent of a child.
func (s *state) locateParent(p *fsmpb.Parent) (*queue, jobstate.Message) {
	if family := s.family(p.GetNumber()); family != nil {
		return s.locate(s.byID[family.Queue], p.Number)
	}
	return s.locate(s.queues[p.GetQueue()], p.GetNumber())
}

// waitingParent returns the parent that waits for m. Otherwise it returns no queue.
func (s *state) waitingParent(q *queue, m *jobstate.Message) (*queue, jobstate.Message) {
	if m.Child != jobstate.OpenChild {
		return nil, jobstate.Message{}
	}
	key, named := store.ChildKey(q.Rec.Steps.GetChildList(), m.Number), &fsmpb.Parent{}
	s.Decode(key, s.StoredRecord(key), named)
	return s.locateParent(named)
}

// rootOf returns the topmost job that waits for m through its children, or m itself.
func (s *state) rootOf(q *queue, m *jobstate.Message) (*queue, *jobstate.Message) {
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
func (s *state) parentChanges(m *jobstate.Message, c *change) {
	switch {
	case c.ends():
		s.removeFromList(s.parentsIn(c.from), m.Number)
		s.endFamily(m.Number, &fsmpb.Family{RolledBack: m.Phase == jobstate.SagaRolledBack})
		m.Links = 0
	case c.moves():
		s.removeFromList(s.parentsIn(c.from), m.Number)
		s.addToList(s.parentsIn(c.to), m.Number, nil)
		s.Batch.Set(store.FamilyKey(m.Number), s.Encode(&fsmpb.Family{Queue: c.to.Rec.Id}))
	}
}

// endFamily sets the timer that releases the children of a parent.
func (s *state) endFamily(parent uint64, family *fsmpb.Family) {
	s.Batch.Set(store.FamilyKey(parent), s.Encode(family))
	s.addDue(store.Due{At: s.Now, Kind: store.DueFamily, Owner: parent})
}

// linkedChildren returns up to most children of a parent, from a number on.
func (s *state) linkedChildren(parent, from uint64, most int) (children []uint64) {
	lower, upper := store.Links(parent, from)
	s.Batch.Scan(lower, upper, func(key, _ []byte) bool {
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
		s.Batch.Delete(store.LinkKey(parent, number))
		s.release(link, number, family.RolledBack)
	}
	s.Batch.Delete(store.FamilyKey(parent))
	return max(1, len(children)+s.withdrawn)
}

// release ends a bound child whose link is removed. One that has begun is stopped, so that it can
// clean up. Dead letters stay for their handler, and so does a child that an operator has redone.
func (s *state) release(link *fsmpb.Link, number uint64, hasRolledBack bool) {
	if !link.Bound {
		return
	}
	switch q, m := s.locate(s.byID[link.Queue], number); {
	case q == nil || m.Source != "":
	case m.Child == jobstate.OpenChild && (m.Counted || m.IsSaga() || q.IsInterruptible(&m)) && (m.Began || m.State == jobstate.Leased):
		if !m.Began {
			m.ForbidRetry()
		}
		s.stopJob(q, &m, jobstate.StopText(stopByParent, ""))
	case m.Child == jobstate.OpenChild || m.State == jobstate.Dead && !s.staysDead(q, &m, hasRolledBack):
		s.discardChild(q, &m)
	}
}

// awaitsRetry reports whether a child has died while it cleaned up after its stop. It then outlasts
// its parent, and a retry continues the clean-up.
func (s *state) awaitsRetry(q *queue, m *jobstate.Message) bool {
	if m.State != jobstate.Dead || m.Stop != jobstate.StopRecorded || m.IsSaga() || m.Source != "" {
		return false
	}
	return s.hasQueueOfJobs(s.content(q, m.Number).Parent.GetQueue())
}

// discardChild ends a child that its parent no longer needs.
func (s *state) discardChild(q *queue, m *jobstate.Message) {
	if m.IsSaga() { // a cancel would erase its compensations
		s.stopJob(q, m, jobstate.StopText(stopByParent, ""))
	} else {
		s.finish(q, m, jobstate.Cancelled, "")
	}
}

// A purge does not read its jobs, but their relatives must learn of it. So each queue lists its
// children that have not reported, and its parents with links. A purge leaves these lists to a
// timer, and the queue begins new ones.

// jobList points to the ID and the length of a list in the record of its queue.
type jobList struct{ id, length *uint64 }

// childrenIn returns the list whose values are encoded fsmpb.Parent records.
func (s *state) childrenIn(q *queue) jobList {
	all := s.stepsOf(q)
	return jobList{&all.ChildList, &all.Children}
}

// parentsIn returns the list whose values are empty.
func (s *state) parentsIn(q *queue) jobList {
	all := s.stepsOf(q)
	return jobList{&all.ParentList, &all.Parents}
}

func (s *state) addToList(l jobList, number uint64, value []byte) {
	*l.length++
	if *l.id == 0 {
		*l.id = s.NewID()
	}
	s.Batch.Add(store.ChildKey(*l.id, number), value)
}

// removeFromList returns the value that addToList got.
func (s *state) removeFromList(l jobList, number uint64) []byte {
	*l.length--
	key := store.ChildKey(*l.id, number)
	value := slices.Clone(s.StoredRecord(key))
	s.Batch.Delete(key)
	return value
}

// orphanLists leaves the lists of a queue that is purged to timers.
func (s *state) orphanLists(q *queue) {
	if q.Rec.Steps == nil {
		return
	}
	for _, l := range [...]jobList{s.childrenIn(q), s.parentsIn(q)} {
		if *l.length > 0 {
			s.Batch.Add(store.OrphansKey(*l.id), make([]byte, 8))
			s.addDue(store.Due{At: s.Now, Kind: store.DueOrphans, Owner: *l.id})
			*l.id, *l.length = 0, 0
		}
	}
}

// orphansDue reports up to maxDuePerTurn purged children as cancelled, or ends as many families.
func (s *state) orphansDue(list uint64) (handled int) {
	var numbers []uint64
	lower, upper := store.Children(list, binary.BigEndian.Uint64(s.StoredRecord(store.OrphansKey(list))))
	hasParents := false
	s.Batch.Scan(lower, upper, func(key, value []byte) bool {
		numbers, hasParents = append(numbers, store.Number(key)), len(value) == 0
		if !hasParents {
			r := report{parent: &fsmpb.Parent{}, child: store.Number(key), reason: strings.ToLower(jobstate.Cancelled.String())}
			s.Decode(key, value, r.parent)
			s.reports = append(s.reports, r)
		}
		return len(numbers) < s.budget.duePerTurn
	})
	for _, number := range numbers {
		s.Batch.Delete(store.ChildKey(list, number))
		if hasParents {
			s.endFamily(number, &fsmpb.Family{})
		}
	}
	if len(numbers) < s.budget.duePerTurn {
		s.Batch.Delete(store.OrphansKey(list))
		return max(1, len(numbers))
	}
	s.Batch.Set(store.OrphansKey(list), binary.BigEndian.AppendUint64(nil, numbers[len(numbers)-1]))
	s.addDue(store.Due{At: s.Now, Kind: store.DueOrphans, Owner: list})
	return len(numbers)
}
