package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// The next job of a FIFO group must not begin while an earlier one can still be undone, or a late
// compensation would remove what the newer job has created. So, as with a key (key_reservation.go),
// two kinds of jobs hold a group: one that is dead with compensations or in its commit, and a
// compensation that has not finished. A held group delivers nothing, like a paused one.
//
// A compensation in that very group holds it only while it is dead. Otherwise it is first in line.
//
// A compensation would wait forever for a child in the group that it holds. So such a child gets a
// priority, and a held group delivers while its first ready job has that priority. The group's timer
// gives it to any other job for which a holder waits, as through a FIFO group that the job's parent blocks.

// reviewPassing runs when a job has entered or left the ready jobs of its group.
func (s *state) reviewPassing(q *queue, g *jobstate.Group, item jobstate.ReadyMessage) {
	if q.IsFIFO() && jobstate.PassesHold(item.Priority) {
		q.setBlocked(g, g.IsBlocked(s.groupRate(q, g.Hash)))
	}
}

func hasHolder(holders []*fsmpb.Receipt, number uint64) bool {
	return slices.ContainsFunc(holders, func(h *fsmpb.Receipt) bool { return h.Number == number })
}

// priorityOfChild returns jobstate.PassingPriority if a child works for a compensation, at any depth, and must pass a hold.
// That is the hold of this compensation, or of one that may in turn wait for it. Otherwise it returns 0.
func (s *state) priorityOfChild(c *call, n *fsmpb.NewMessage) int32 {
	if !c.to.IsFIFO() {
		return 0
	}
	holders := s.groupRate(c.to, jobstate.HashOfGroup(n.Group)).GetHolders()
	if len(holders) == 0 {
		return 0
	}
	if c.root == nil {
		in, root := s.rootOf(c.from, c.parent)
		c.root, c.isRootUndo = root, root.Kept && s.content(in, root.Number).Holds != nil
	}
	if c.isRootUndo && (hasHolder(holders, c.root.Number) || slices.ContainsFunc(holders, s.mayWaitForGroup)) {
		return jobstate.PassingPriority
	}
	return 0
}

// mayWaitForGroup reports whether a holder waits for children, or lives in a FIFO group.
func (s *state) mayWaitForGroup(h *fsmpb.Receipt) bool {
	in, m := s.locate(s.byID[h.Queue], h.Number)
	return in != nil && (m.WaitsOn == jobstate.OnChildren || in.IsFIFO() && !m.HasDied())
}

// breakCycles lets the ready jobs of a held group pass if one of its holders waits for them.
// It returns its work: the jobs that it reads in this group, and a whole turn if it searches beyond them.
func (s *state) breakCycles(q *queue, hash uint64) (work int) {
	isNeeded := map[uint64]bool{}
	for _, h := range s.groupRate(q, hash).GetHolders() {
		if s.mayWaitForGroup(h) {
			isNeeded[h.Number] = true
		}
	}
	if len(isNeeded) == 0 {
		return 0
	}
	awaitable, read := s.awaitableIn(q, hash)
	for _, m := range awaitable {
		if m.Priority == jobstate.PassingPriority {
			continue
		}
		work = s.budget.duePerTurn
		if s.blocksHolder(q, &m, isNeeded) {
			s.leave(q, &m)
			stored := s.content(q, m.Number)
			m.Priority, stored.Priority = jobstate.PassingPriority, jobstate.PassingPriority
			s.replaceContent(q, &m, stored)
			s.enter(q, &m, jobstate.Ready, 0)
		}
	}
	return work + read
}

// awaitableIn returns the children and compensations among the first ready jobs of a group, and how many jobs it has read.
func (s *state) awaitableIn(q *queue, hash uint64) (all []jobstate.Message, read int) {
	g := s.group(q, hash)
	for _, item := range s.scanReady(q, g, jobstate.ReadyMessage{Priority: jobstate.MaxRank}, maxCycleSearch) {
		read++
		if m := s.messageOf(q, g, item); m.Child == jobstate.OpenChild || m.Kept {
			all = append(all, m)
		}
	}
	return all, read
}

// blocksHolder reports whether a holder waits for m, through parents and FIFO groups. known has the earlier answers.
func (s *state) blocksHolder(q *queue, m *jobstate.Message, known map[uint64]bool) bool {
	if blocks, ok := known[m.Number]; ok || len(known) > maxCycleSearch {
		return blocks
	}
	known[m.Number] = false
	throughGroup := func(in *queue, hash uint64) bool {
		if in == nil {
			return false
		}
		awaitable, _ := s.awaitableIn(in, hash)
		return slices.ContainsFunc(awaitable, func(o jobstate.Message) bool { return s.blocksHolder(in, &o, known) })
	}
	in, parent := s.waitingParent(q, m)
	held := s.content(q, m.Number).Holds
	known[m.Number] = in != nil && s.blocksHolder(in, &parent, known) ||
		q.IsFIFO() && q.Holds(m) && throughGroup(q, jobstate.HashOfGroup(m.Group)) ||
		held != nil && throughGroup(s.byID[held.Queue], held.Hash)
	return known[m.Number]
}

// groupToHold returns the group that a compensation of m will hold, or nil. It holds none if it has
// to wait in another held group, because the two groups could then wait for each other.
func (s *state) groupToHold(q *queue, m *jobstate.Message, c heldJob) *fsmpb.QueueGroup {
	switch {
	case !q.IsFIFO():
		return nil
	case c.to == q && c.job.Group == m.Group:
		c.job.Priority = jobstate.UndoPriority
	case len(s.groupRate(c.to, jobstate.HashOfGroup(c.job.Group)).GetHolders()) > 0:
		return nil
	default:
		s.holdGroup(q, jobstate.HashOfGroup(m.Group), s.nextNumber, c.to)
	}
	return &fsmpb.QueueGroup{Queue: q.Rec.Id, Hash: jobstate.HashOfGroup(m.Group)}
}

// holderChanges is the part of jobChanges for a compensation, or a job that can have some.
func (s *state) holderChanges(m *jobstate.Message, c *change) {
	home, hash, mayHold := c.from, jobstate.HashOfGroup(m.Group), c.dies() && m.IsUnsettled()
	if m.Kept {
		if g := s.content(c.from, m.Number).Holds; g != nil {
			home, hash, mayHold = s.byID[g.Queue], g.Hash, !c.ends()
		}
	}
	if home == nil || !home.IsFIFO() {
		return
	}
	isInLine := c.to == home && jobstate.HashOfGroup(m.Group) == hash && (c.moves() || !c.dies())
	if mayHold && !isInLine {
		s.holdGroup(home, hash, m.Number, c.to)
	} else {
		s.releaseGroup(home, hash, func(h *fsmpb.Receipt) bool { return h.Number == m.Number })
	}
}

// holdGroup lets a job in the queue in hold a group of q.
func (s *state) holdGroup(q *queue, hash, number uint64, in *queue) {
	s.touch(q)
	q.Rec.GroupRates = cmp.Or(q.Rec.GroupRates, &fsmpb.GroupRates{})
	r := cmp.Or(s.groupRate(q, hash), &fsmpb.GroupRate{})
	r.Holders = slices.DeleteFunc(r.Holders, func(h *fsmpb.Receipt) bool { return h.Number == number })
	r.Holders = append(r.Holders, &fsmpb.Receipt{Queue: in.Rec.Id, Number: number})
	s.blockGroup(q, hash, r)
	s.reviewGroup(q, hash, r)
}

// releaseGroup removes some holders of a group.
func (s *state) releaseGroup(q *queue, hash uint64, these func(*fsmpb.Receipt) bool) {
	if r := s.groupRate(q, hash); slices.ContainsFunc(r.GetHolders(), these) {
		s.touch(q)
		r.Holders = slices.DeleteFunc(r.Holders, these)
		s.blockGroup(q, hash, r)
		s.reviewGroup(q, hash, r)
	}
}

// isPurged reports whether a holder is gone. A timer asks, because a purge does not read its jobs.
func (s *state) isPurged(h *fsmpb.Receipt) bool {
	in, _ := s.locate(s.byID[h.Queue], h.Number)
	return in == nil
}
