package fsm

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// SetAttribute is the attribute in which the message of a set has the name and the counts, as a JSON object.
const SetAttribute = "fastqueue.set"

// cancelGraceMS is how long a cancelled job can run: its worker learns of the cancel within 2 seconds, and kills a command 10 seconds later.
const cancelGraceMS = 15_000

// awaitQuiet runs before running members of sets are cancelled, so that no message of a set arrives while they still work.
func (s *state) awaitQuiet(sets ...*set) {
	for _, t := range sets {
		t.rec.QuietMs = s.Now + cancelGraceMS
	}
}

// hasExpired reports whether a set has ended without its seal. It sends no message, and goes on counting the members that it has.
func hasExpired(t *fsmpb.Set) bool { return t.EndedMs != 0 && t.SealedMs == 0 }

func hasLostMessage(t *fsmpb.Set) bool { return hasExpired(t) && t.HasMessage && t.Total > 0 }

// endSets ends the sets whose last members have ended. It runs after each command, because the command may also have sent follow-up
// jobs, or may be deleting the queue of the set.
func (s *state) endSets() {
	for _, t := range s.sets.complete {
		switch {
		case s.sets.byID[t.rec.Id] != t || !queuestate.SetIsComplete(t.rec):
		case s.sets.sent < s.budget.setsPerEntry:
			s.sets.sent++
			s.tryToEnd(t)
		default:
			s.scheduleSet(t, s.Now)
		}
	}
	clear(s.sets.complete)
	s.sets.complete = s.sets.complete[:0]
}

// tryToEnd sends the message of a set that is complete. If the queue rejects it, a timer tries again.
func (s *state) tryToEnd(t *set) {
	if !queuestate.SetIsComplete(t.rec) {
		return
	}
	if t.rec.QuietMs > s.Now {
		s.scheduleSet(t, t.rec.QuietMs)
		return
	}
	err := s.sendSetMessage(t)
	if s.setError(t, err); err == nil {
		s.endSet(t)
		return
	}
	s.scheduleSet(t, s.Now+min(max((s.Now-t.rec.FailingMs)/4, queuestate.FirstSetRetry), queuestate.LongestSetRetry))
}

// sendSetMessage sends the message of a set, if it has one. It has no deduplication key, so it is never taken for a duplicate.
func (s *state) sendSetMessage(t *set) *fsmpb.Error {
	if !t.rec.HasMessage {
		return nil
	}
	q := s.queues[t.rec.Queue]
	if q == nil || !q.storesJobs() || q.Rec.SelfRegistered != t.rec.SelfRegistered {
		return setNoQueue(t.rec.Queue)
	}
	if q.isFull() {
		return queueFull(q)
	}
	if err := q.OverQuota(errcode.QueueFull, queuestate.ForWorkers); err != nil {
		return err
	}
	key, m := store.SetMessageKey(t.rec.Id), &fsmpb.NewMessage{}
	s.Decode(key, s.StoredRecord(key), m)
	m = withCounts(m, t.rec)
	if err := s.unsendable(q, m); err != nil {
		return err
	}
	t.rec.Message = s.nextNumber
	s.push(t.rec.Creator, q, m, admission{})
	return nil
}

// withCounts returns the message of a set with SetAttribute. Nodes accept only names that need no escapes in JSON.
func withCounts(m *fsmpb.NewMessage, t *fsmpb.Set) *fsmpb.NewMessage {
	content := &fsmpb.Content{}
	if codec.Decode(m.Content, content) != nil { // no client can send this
		return m
	}
	counts := fmt.Sprintf(`{"name":"%s","total":%d,"done":%d,"dead":%d,"cancelled":%d,"expired":%d}`, t.Name, t.Total, t.Done, t.Dead, t.Cancelled, t.Expired)
	content.Attributes = append(content.Attributes, &fsmpb.Attribute{Name: SetAttribute, Value: &fsmpb.Attribute_StringValue{StringValue: counts}})
	slices.SortStableFunc(content.Attributes, func(a, b *fsmpb.Attribute) int { return cmp.Compare(a.Name, b.Name) })
	m = proto.CloneOf(m)
	m.Content, _ = content.MarshalVT() // it never fails
	return m
}

// largestCounts returns a set with the longest SetAttribute that its name allows.
func largestCounts(name string) *fsmpb.Set {
	const n = math.MaxUint64
	return &fsmpb.Set{Name: name, Total: n, Done: n, Dead: n, Cancelled: n, Expired: n}
}

// setError records why a set cannot send its message. err can be nil.
func (s *state) setError(t *set, err *fsmpb.Error) {
	switch had := t.rec.Error != nil; {
	case err != nil && !had:
		t.rec.FailingMs = s.Now
		s.sets.failing++
	case err == nil && had:
		t.rec.FailingMs = 0
		s.sets.failing--
	}
	t.rec.Error = err
}

// endSet ends a set that has sent its message or has expired.
func (s *state) endSet(t *set) {
	s.needs.AddSet(t.rec, -1)
	t.rec.EndedMs = s.Now
	s.sets.countEnd(t.rec)
	if t.rec.HasMessage {
		s.Batch.Delete(store.SetMessageKey(t.rec.Id))
	}
	s.scheduleSet(t, s.Now+limits.SetLifetime.Milliseconds())
	s.changes.Subjects = append(s.changes.Subjects, Subject{Name: t.rec.Name})
}

// setDue handles the only timer of a set.
func (s *state) setDue(t *set) {
	s.sets.touch(t)
	idleUntil := max(t.rec.CreatedMs, t.rec.JoinedMs) + limits.SetIdleTime.Milliseconds()
	switch {
	case t.rec.EndedMs != 0:
		s.dropSet(t)
	case t.rec.SealedMs != 0:
		s.tryToEnd(t)
	case idleUntil > s.Now:
		s.scheduleSet(t, idleUntil)
	default:
		s.endSet(t)
	}
}

// scheduleSet replaces the timer of a set. 0 means none.
func (s *state) scheduleSet(t *set, at int64) {
	s.sets.touch(t)
	s.setTimer(&t.rec.DueMs, store.DueSet, t.rec.Id, at)
}
