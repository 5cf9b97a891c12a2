package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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

// undoPriority puts a compensation before the other jobs of its FIFO group, which have no priority.
const undoPriority = 1

// passingPriority lets the child of a compensation run in a held group.
const passingPriority = 2

// passesHold reports whether a ready job with this rank runs in a held group. That includes one that
// resumes, because it has begun and stands before such a child.
func passesHold(rank int8) bool { return rank >= passingPriority }

// isBlocked reports whether the pause or the holders in r keep a group from delivering. r can be nil.
func (g *group) isBlocked(r *fsmpb.GroupRate) bool {
	return r.GetPause() != nil || len(r.GetHolders()) > 0 && (len(g.rec.First) == 0 || !passesHold(g.at(0).priority))
}

// reviewPassing runs when a job has entered or left the ready jobs of its group.
func (s *state) reviewPassing(q *queue, g *group, item readyMessage) {
	if q.isFIFO() && passesHold(item.priority) {
		q.setBlocked(g, g.isBlocked(s.groupRate(q, g.hash)))
	}
}

func hasHolder(holders []*fsmpb.Receipt, number uint64) bool {
	return slices.ContainsFunc(holders, func(h *fsmpb.Receipt) bool { return h.Number == number })
}

// priorityOfChild returns passingPriority if a child works for a compensation, at any depth, and must pass a hold.
// That is the hold of this compensation, or of one that may in turn wait for it. Otherwise it returns 0.
func (s *state) priorityOfChild(c *call, n *fsmpb.NewMessage) int32 {
	if !c.to.isFIFO() {
		return 0
	}
	holders := s.groupRate(c.to, hashOfGroup(n.Group)).GetHolders()
	if len(holders) == 0 {
		return 0
	}
	if c.root == nil {
		in, root := s.rootOf(c.from, c.parent)
		c.root, c.isRootUndo = root, root.kept && s.content(in, root.number).Holds != nil
	}
	if c.isRootUndo && (hasHolder(holders, c.root.number) || slices.ContainsFunc(holders, s.mayWaitForGroup)) {
		return passingPriority
	}
	return 0
}

// mayWaitForGroup reports whether a holder waits for children, or lives in a FIFO group.
func (s *state) mayWaitForGroup(h *fsmpb.Receipt) bool {
	in, m := s.locate(s.byID[h.Queue], h.Number)
	return in != nil && (m.waitsOn == onChildren || in.isFIFO() && !m.hasDied())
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
		if m.priority == passingPriority {
			continue
		}
		work = s.budget.duePerTurn
		if s.blocksHolder(q, &m, isNeeded) {
			s.leave(q, &m)
			stored := s.content(q, m.number)
			m.priority, stored.Priority = passingPriority, passingPriority
			s.replaceContent(q, &m, stored)
			s.enter(q, &m, ready, 0)
		}
	}
	return work + read
}

// awaitableIn returns the children and compensations among the first ready jobs of a group, and how many jobs it has read.
func (s *state) awaitableIn(q *queue, hash uint64) (all []message, read int) {
	g := s.group(q, hash)
	for _, item := range s.scanReady(q, g, readyMessage{priority: maxRank}, maxCycleSearch) {
		read++
		if m := s.messageOf(q, g, item); m.child == openChild || m.kept {
			all = append(all, m)
		}
	}
	return all, read
}

// blocksHolder reports whether a holder waits for m, through parents and FIFO groups. known has the earlier answers.
func (s *state) blocksHolder(q *queue, m *message, known map[uint64]bool) bool {
	if blocks, ok := known[m.number]; ok || len(known) > maxCycleSearch {
		return blocks
	}
	known[m.number] = false
	throughGroup := func(in *queue, hash uint64) bool {
		if in == nil {
			return false
		}
		awaitable, _ := s.awaitableIn(in, hash)
		return slices.ContainsFunc(awaitable, func(o message) bool { return s.blocksHolder(in, &o, known) })
	}
	in, parent := s.waitingParent(q, m)
	held := s.content(q, m.number).Holds
	known[m.number] = in != nil && s.blocksHolder(in, &parent, known) ||
		q.isFIFO() && q.holds(m) && throughGroup(q, hashOfGroup(m.group)) ||
		held != nil && throughGroup(s.byID[held.Queue], held.Hash)
	return known[m.number]
}

// groupToHold returns the group that a compensation of m will hold, or nil. It holds none if it has
// to wait in another held group, because the two groups could then wait for each other.
func (s *state) groupToHold(q *queue, m *message, c heldJob) *fsmpb.QueueGroup {
	switch {
	case !q.isFIFO():
		return nil
	case c.to == q && c.job.Group == m.group:
		c.job.Priority = undoPriority
	case len(s.groupRate(c.to, hashOfGroup(c.job.Group)).GetHolders()) > 0:
		return nil
	default:
		s.holdGroup(q, hashOfGroup(m.group), s.nextNumber, c.to)
	}
	return &fsmpb.QueueGroup{Queue: q.rec.Id, Hash: hashOfGroup(m.group)}
}

// holderChanges is the part of jobChanges for a compensation, or a job that can have some.
func (s *state) holderChanges(m *message, c *change) {
	home, hash, mayHold := c.from, hashOfGroup(m.group), c.dies() && m.isUnsettled()
	if m.kept {
		if g := s.content(c.from, m.number).Holds; g != nil {
			home, hash, mayHold = s.byID[g.Queue], g.Hash, !c.ends()
		}
	}
	if home == nil || !home.isFIFO() {
		return
	}
	isInLine := c.to == home && hashOfGroup(m.group) == hash && (c.moves() || !c.dies())
	if mayHold && !isInLine {
		s.holdGroup(home, hash, m.number, c.to)
	} else {
		s.releaseGroup(home, hash, func(h *fsmpb.Receipt) bool { return h.Number == m.number })
	}
}

// holdGroup lets a job in the queue in hold a group of q.
func (s *state) holdGroup(q *queue, hash, number uint64, in *queue) {
	s.touch(q)
	q.rec.GroupRates = cmp.Or(q.rec.GroupRates, &fsmpb.GroupRates{})
	r := cmp.Or(s.groupRate(q, hash), &fsmpb.GroupRate{})
	r.Holders = slices.DeleteFunc(r.Holders, func(h *fsmpb.Receipt) bool { return h.Number == number })
	r.Holders = append(r.Holders, &fsmpb.Receipt{Queue: in.rec.Id, Number: number})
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
