package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A send to a set can be a duplicate, become a signal, or be replaced. The set then counts the job that
// does the work, as a guest. That job can be in other sets, too, as a photo can be in two albums. A guest
// is not delivered with the name of the set, and no filter by that name finds it.
//
// Thousands of imports can wait for one debounced job, which each of them replaces. So the sets of a guest
// are records of their own, and the job only refers to their list. A replacement takes over that reference,
// and with it the older job's place in all counters. Only a job's end, death, revival or move reads the list.

// guests reads and changes the guest lists of one queue. The caller stores the state of a job whose list has changed.
type guests struct {
	s *state
	q *queue
}

// setsOf returns the sets that count a job of q, beginning with its own.
func (s *state) setsOf(q *queue, m *jobstate.Message) (all []*set) {
	ids := guestIDs(s.Batch, q.Rec.Id, m)
	if s.hasLevel(guestListLevel) { // as if the IDs in GuestOf were in a list
		slices.Sort(ids)
	}
	if t := s.counting(m.Set); t != nil {
		all = append(all, t)
	}
	for _, id := range ids {
		if t := s.counting(id); t != nil {
			all = append(all, t)
		}
	}
	return all
}

// guestIDs returns the sets of which a job has become a guest. Some of them may no longer count it.
func guestIDs(r txn.Scanner, queue uint64, m *jobstate.Message) (ids []uint64) {
	for id := range slices.Chunk([]byte(m.GuestOf), 8) {
		ids = append(ids, binary.BigEndian.Uint64(id))
	}
	if m.Guests.Length > 0 {
		lower, upper := store.GuestList(queue, m.Guests.Number)
		r.Scan(lower, upper, func(key, _ []byte) bool {
			ids = append(ids, store.Number(key))
			return true
		})
	}
	return ids
}

// addGuest lets sets count a job, unless it has finished or they count it already.
func (s *state) addGuest(q *queue, number uint64, sets ...*set) {
	if m, ok := s.find(q, number); ok {
		g := guests{s, q}
		g.edit(&m, func(m *jobstate.Message) { g.join(m, sets) })
	}
}

// edit lets a function change the list of a job that stays in its state, and stores the job if necessary.
func (g guests) edit(m *jobstate.Message, change func(*jobstate.Message)) {
	changed := *m
	change(&changed)
	if changed.Guests != m.Guests || changed.GuestOf != m.GuestOf {
		g.s.changeState(g.q, m, func() { m.Guests, m.GuestOf = changed.Guests, changed.GuestOf })
	}
}

// join lets sets count a job, unless they do so already. A set can be nil.
func (g guests) join(m *jobstate.Message, sets []*set) {
	if !g.s.hasLevel(guestListLevel) {
		g.joinWithoutList(m, sets)
		return
	}
	g.convert(m)
	for _, t := range sets {
		if t != nil && !g.isCountedBy(m, t.rec.Id) {
			g.tidy(m)
			g.add(m, t.rec.Id)
			g.count(m, t)
		}
	}
}

// tidy forgets the sets that are over, each time that a list is about to reach another tenth of its limit.
// Otherwise they would fill the list of a job that stays for weeks.
func (g guests) tidy(m *jobstate.Message) {
	if (m.Guests.Length+1)%uint64(max(1, g.s.budget.setsOfJob/10)) != 0 {
		return
	}
	for _, id := range guestIDs(g.s.Batch, g.q.Rec.Id, m) {
		if g.s.counting(id) == nil {
			g.remove(m, id)
		}
	}
}

// joinWithoutList is join below guestListLevel.
func (g guests) joinWithoutList(m *jobstate.Message, sets []*set) {
	all := g.s.setsOf(g.q, m)
	before, counts := len(all), map[*set]bool{}
	for _, t := range all {
		counts[t] = true
	}
	for _, t := range sets {
		if t != nil && !counts[t] {
			all, counts[t] = append(all, t), true
			g.count(m, t)
		}
	}
	if len(all) == before {
		return
	}
	var ids []byte // without the sets that are over
	for _, t := range all {
		if t.rec.Id != m.Set {
			ids = binary.BigEndian.AppendUint64(ids, t.rec.Id)
		}
	}
	m.GuestOf = string(ids)
}

// count adds a new guest to the counters of a set.
func (g guests) count(m *jobstate.Message, t *set) {
	g.s.join(t, g.q)
	if m.State == jobstate.Dead {
		t.rec.Dead++
		g.s.countOpen(t, g.q, -1)
	}
}

// noRoom returns an error if a producer's send would add a set to a job whose list is full. The end of a job
// changes all its sets in one log entry. Follow-up jobs do not ask, so that accepted work can end.
func (g guests) noRoom(by *access.Caller, name string, number uint64) *fsmpb.Error {
	m, ok := g.s.stored(g.q, number)
	if !ok || m.Guests.Length < uint64(g.s.budget.setsOfJob) {
		return nil
	}
	if t, _ := g.s.setToJoin(by, name, nil); t == nil || g.isCountedBy(&m, t.rec.Id) {
		return nil
	}
	return &fsmpb.Error{Code: errcode.TooManySetsOfJob, Count: m.Guests.Length, Limit: uint64(g.s.budget.setsOfJob)}
}

// weightOfList returns what reading a job's list counts for maxMovedBytes. A short list costs less than the rest of a return.
func weightOfList(m *jobstate.Message) int {
	const setsPerPage, pageBytes = 64, 4 << 10
	return int(m.Guests.Length) / setsPerPage * pageBytes
}

// passToWaiting runs when a job is cancelled. If a replacement waits for its end, that one takes its place.
func (g guests) passToWaiting(older *jobstate.Message) {
	if older.ReplacedBy == 0 || older.PassedSets || !g.s.hasLevel(guestListLevel) {
		return
	}
	if newer, ok := g.s.stored(g.q, older.ReplacedBy); ok && newer.WaitsFor == older.Number {
		g.passTo(older, newer.Number)
	}
}

// passTo is takeOver for a newer job that is in a list of its queue, or has finished.
func (g guests) passTo(older *jobstate.Message, number uint64) {
	if newer, ok := g.s.find(g.q, number); ok {
		g.edit(&newer, func(newer *jobstate.Message) { g.takeOver(newer, older) })
	}
}

// takeOver gives a newer job the place of an older one in all sets, before the older one is cancelled.
// A dead job cannot take an open one's place, so it joins the sets as a further member.
func (g guests) takeOver(newer, older *jobstate.Message) {
	if !older.HasSets() {
		return
	}
	if !g.s.hasLevel(guestListLevel) || newer.State == jobstate.Dead || older.State == jobstate.Dead {
		g.join(newer, g.s.setsOf(g.q, older))
		return
	}
	g.convert(newer)
	g.convert(older)
	if newer.Guests.Length < older.Guests.Length { // only the shorter list is read
		newer.Guests, older.Guests = older.Guests, newer.Guests
		if g.has(newer, newer.Set) {
			g.remove(newer, newer.Set)
			g.countOnce(newer.Set)
		}
	}
	for _, id := range append(g.removeAll(older), older.Set) {
		switch {
		case g.s.counting(id) == nil:
		case g.isCountedBy(newer, id):
			g.countOnce(id)
		default:
			g.tidy(newer)
			g.add(newer, id)
		}
	}
	older.PassedSets = true
}

// countOnce corrects a set that has counted both a job and its replacement.
func (g guests) countOnce(id uint64) {
	if t := g.s.counting(id); t != nil {
		t.rec.Total--
		g.s.countOpen(t, g.q, -1)
	}
}

// convert moves the IDs in GuestOf to a list.
func (g guests) convert(m *jobstate.Message) {
	if m.GuestOf == "" {
		return
	}
	for _, id := range guestIDs(g.s.Batch, g.q.Rec.Id, m) {
		g.add(m, id)
	}
	m.GuestOf = ""
}

func (g guests) isCountedBy(m *jobstate.Message, set uint64) bool {
	return m.Set == set || g.has(m, set)
}

func (g guests) has(m *jobstate.Message, set uint64) bool {
	if m.Guests.Length == 0 || set == 0 {
		return false
	}
	_, ok := g.s.Batch.Get(store.GuestKey(g.q.Rec.Id, m.Guests.Number, set))
	return ok
}

func (g guests) add(m *jobstate.Message, set uint64) {
	if m.Guests.Length == 0 {
		m.Guests.Number = m.Number
	}
	m.Guests.Length++
	g.s.Batch.Add(store.GuestKey(g.q.Rec.Id, m.Guests.Number, set), nil)
}

func (g guests) remove(m *jobstate.Message, set uint64) {
	g.s.Batch.Delete(store.GuestKey(g.q.Rec.Id, m.Guests.Number, set))
	m.Guests.Length--
	if m.Guests.Length == 0 {
		m.Guests.Number = 0
	}
}

// removeAll deletes the list of a job, and returns the sets that were in it.
func (g guests) removeAll(m *jobstate.Message) []uint64 {
	if m.Guests.Length == 0 {
		return nil
	}
	ids := guestIDs(g.s.Batch, g.q.Rec.Id, m)
	for _, id := range ids {
		g.remove(m, id)
	}
	return ids
}

// deleteLists deletes the lists of all jobs without reading them. Most queues have none, and range deletions slow down reads.
func (g guests) deleteLists() {
	lower, upper := store.Guests(g.q.Rec.Id)
	hasLists := false
	g.s.Batch.Scan(lower, upper, func(_, _ []byte) bool {
		hasLists = true
		return false
	})
	if hasLists {
		g.s.Batch.DeleteRange(lower, upper)
	}
}

// move stores the list of a job under the queue to which the job moves.
func (g guests) move(m *jobstate.Message, to *queue) {
	for _, id := range g.removeAll(m) {
		guests{g.s, to}.add(m, id)
	}
}
