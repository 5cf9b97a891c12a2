package fsm

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A call that is repeated after a retry overwrites its own entry and those of its failed items, so
// a call that has fitted once fits again. A dead child with entries is revived, because its saved
// steps must not run again. Any other failed item gets a new child, whose payload can be corrected.

// item is the entry for one item of a call whose children have all reported.
type item struct {
	position uint16
	outcome  *fsmpb.Step
}

// itemsOf returns the items of a call in their order. In data of 0.4, each repetition has
// appended entries, of which the newest counts.
func (s *state) itemsOf(q *queue, m *jobstate.Message, call *fsmpb.Step) []item {
	items, missing := make([]item, len(call.Children)), len(call.Children)
	for position, e := range s.stepsBackward(q, m) {
		if e.Kind == fsmpb.StepKind_CHILD && e.Name == call.Name && items[e.Index].outcome == nil {
			items[e.Index] = item{position, e}
			if missing--; missing == 0 {
				break
			}
		}
	}
	return items
}

// matchItems returns for each stored item its position among the present ones. Unless both lists
// have the same hashes, that is its own position.
func matchItems(stored, present []byte) []int {
	order, positions := make([]int, len(present)/limits.ItemHashBytes), map[string][]int{}
	for i := range order {
		hash := string(hashAt(present, i))
		order[i], positions[hash] = i, append(positions[hash], i)
	}
	var matched []int
	for hash := range slices.Chunk(stored, limits.ItemHashBytes) {
		if left := positions[string(hash)]; len(left) > 0 {
			matched, positions[string(hash)] = append(matched, left[0]), left[1:]
		}
	}
	if len(matched) == len(order) {
		return matched
	}
	return order
}

func hashAt(hashes []byte, i int) []byte {
	return hashes[i*limits.ItemHashBytes:][:limits.ItemHashBytes]
}

// failedItem says what a repeated call does for an item.
type failedItem struct {
	item
	in        *queue // that has the old child; nil: the call leaves that child alone
	child     jobstate.Message
	continues *queue // where the old child continues; nil: it is cancelled, and a new one is sent
	lostSteps bool   // the new child will repeat what the old one has saved
}

// examine finds the child of a failed item. earlier is the void entry of the call.
func (s *state) examine(c *call, earlier *fsmpb.Step, one item) failedItem {
	link, last := s.link(c.parent.Number, one.outcome.Child), s.queues[earlier.Queue]
	if link != nil { // a child that has failed in 0.4 has none
		last = s.byID[link.Queue]
	}
	if one.outcome.Error == redoneChild {
		return failedItem{item: one}
	}
	in, child := s.locate(last, one.outcome.Child)
	home := cmp.Or(link.GetFailedIn(), earlier.Queue)
	isHome := in != nil && in.Rec.Name == home && child.Source == ""
	isUntouched := in != nil && child.Source == home && !child.CleanedUp && s.similar(in, home) != nil
	f := failedItem{item: one, child: child}
	switch {
	case c.Queue != earlier.Queue: // the new queue has another handler
		if isHome && child.State == jobstate.Dead && link.GetBound() {
			f.in = in
		}
	case !isHome && !isUntouched: // a dead-letter handler may have undone its steps
		f.lostSteps = link.GetBegan() || link == nil && child.Began
	case child.Entries > 0 || !child.HasDied():
		f.in, f.continues = in, s.queues[home]
	default:
		f.in = in
	}
	return f
}

// checkFailedItems returns the items that a call repeats, or why it cannot.
func (s *state) checkFailedItems(c *call, earlier *fsmpb.Step) (all []failedItem, err *fsmpb.Error) {
	var growth uint64
	for _, one := range s.itemsOf(c.from, c.parent, earlier) {
		if one.outcome.VoidMs == 0 {
			continue
		}
		f := s.examine(c, earlier, one)
		if f.lostSteps && !earlier.Redo {
			return nil, &fsmpb.Error{Code: errcode.ChildLost, Queue: c.Name, Count: uint64(one.outcome.Index)}
		}
		if f.continues == nil && f.in != c.to {
			growth++
		}
		all = append(all, f)
	}
	return all, s.checkChildren(c, growth)
}

// callAgain repeats the call whose void entry is at a position. If the children to revive are too
// large for one log entry, the call stays void, and the next run of the parent repeats it for the rest.
func (s *state) callAgain(c *call, position uint16, earlier *fsmpb.Step) *fsmpb.Error {
	failed, err := s.checkFailedItems(c, earlier)
	if err != nil {
		return err
	}
	e, hashes := c.record(earlier.Children), c.hashes()
	e.Hashes, e.RepeatedAfter = earlier.Hashes, uint32(c.parent.Entries)
	if s.noRoomForSteps(c.parent, 0, len(e.Meta)-len(earlier.Meta)) != nil {
		e.Meta = ""
	}
	order, open, revived := matchItems(earlier.Hashes, hashes), 0, 0
	for _, f := range failed {
		i := int(f.outcome.Index)
		link := &fsmpb.Link{Queue: c.to.Rec.Id, Position: uint32(f.position) + 1, Bound: true}
		switch n := c.Children[order[i]]; {
		case f.continues == nil:
			e.Children[i] = s.nextNumber
			a := s.admitChild(c, i, n)
			a.claimed = f.mustNotClaim()
			s.push(c.by.ID, c.to, n, a)
			if f.in != nil {
				s.discardChild(f.in, &f.child)
			}
			if len(e.Hashes) > 0 {
				copy(hashAt(e.Hashes, i), hashAt(hashes, order[i]))
			}
		case revived >= s.budget.copiesBytes:
			e.VoidMs, e.Redo = earlier.VoidMs, earlier.Redo
			continue
		default:
			revived += f.child.Weight()
			if len(e.Hashes) > 0 && !bytes.Equal(hashAt(e.Hashes, i), hashAt(hashes, order[i])) {
				if s.passEditOn(c, &f, n) {
					copy(hashAt(e.Hashes, i), hashAt(hashes, order[i]))
				} else {
					s.warn(errcode.WarnOldPayload, c.Name)
				}
			}
			s.revive(c, &f, n)
			link.Queue, link.Began = f.continues.Rec.Id, f.child.Began
		}
		s.removeLink(c.from, c.parent, f.outcome.Child)
		s.addLink(c.from, c.parent, e.Children[i], link)
		open++
	}
	s.moved += revived
	s.stamp(c.from, c.parent, e)
	s.overwriteStep(c.from, c.parent, position, e)
	c.parent.Cause = 0
	c.await(s, open)
	return nil
}

// passEditOn gives a dead child the body of its changed item n with its types, if an operator has edited the parent.
// Otherwise it returns false, because the entries of the child may fit only its own payload.
func (s *state) passEditOn(c *call, f *failedItem, n *fsmpb.NewMessage) bool {
	q, m := f.in, &f.child
	if !c.parent.Edited || !m.HasDied() || m.Restarts > 0 {
		return false
	}
	stored := s.content(q, m.Number)
	content, item := codec.ContentOf(stored.Content), codec.ContentOf(n.Content)
	content.Body, content.Attributes = item.Body, withMeta(content.Attributes, queuestate.LabelIn(item.Attributes, metaAttribute).GetStringValue())
	stored.Content = s.Encode(content)
	s.countJob(q, m.Number, -m.OpenBytes(), 0)
	s.replaceContent(q, m, stored)
	s.countJob(q, m.Number, m.OpenBytes(), 0)
	m.Edited = true
	return true
}

// revive retries a child that has died, and makes its parent wait for it again. n is its item in
// the repeated call.
func (s *state) revive(c *call, f *failedItem, n *fsmpb.NewMessage) {
	q, m := f.continues, &f.child
	if m.HasDied() {
		s.leave(f.in, m)
		s.restart(f.in, q, m, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: m.Number}, DelayS: n.DelayS})
	}
	content := s.content(q, m.Number)
	content.Parent = c.parentOf(int(f.outcome.Index))
	if set, _ := s.setToJoin(c.by, n.Set, c.parent); set != nil && s.counting(m.Set) == nil {
		m.Set, content.SetId, content.Set = set.rec.Id, set.rec.Id, set.rec.Name
		s.join(set, q)
	}
	m.Child, m.CleanedUp, m.Shielded = jobstate.OpenChild, false, s.shieldsChildren(c)
	if !m.MustRollBack() {
		m.WithdrawStop() // for example by the timeout of the earlier call
	}
	s.Batch.Set(store.MessageKey(q.Rec.Id, m.Number), s.EncodeMessage(content))
	s.addToList(s.childrenIn(q), m.Number, s.Encode(content.Parent))
	s.storeState(q, m)
	s.rollBackIfDue(q, m)
}
