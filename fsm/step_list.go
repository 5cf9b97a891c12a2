package fsm

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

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
