package fsm

import (
	"iter"
	"math"

	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Each job that leaves the index leaves a deleted record under its key, until Pebble compacts it. A
// key that was replaced 10,000 times has 10,000 of them, and a scan for its newest job would pass
// them all. So the state keeps a window for each key that it has searched recently.

// indexWindowJobs is the length of such a window. Most keys have one or two jobs.
const indexWindowJobs = 4

// indexedKey names the open or the ended jobs with one key in a queue.
type indexedKey struct {
	queue uint64
	jobstate.IndexEntry
}

// newestWithKey returns the highest number among the open or the ended jobs with a key, or 0. It
// passes over the job with the number except.
func (s *state) newestWithKey(q *queue, e jobstate.IndexEntry, except uint64) uint64 {
	if q.Rec.KeyIndex == nil || *e.Counter(q.Rec.KeyIndex) == 0 || !s.Batch.MayBeIndexed(q.Rec.Id, e.Text, e.Ended) {
		return 0
	}
	scan := func(from uint64, count int) []uint64 { return s.scanIndex(q, e, from, count) }
	w := s.indexWindow(indexedKey{q.Rec.Id, e})
	number, found := w.first(scan)
	if found && number == except {
		w.pop()
		number, _ = w.first(scan)
		w.insert(except)
	}
	return number
}

// newestBefore is newestWithKey for the jobs that are older than one job.
func (s *state) newestBefore(q *queue, e jobstate.IndexEntry, job uint64) uint64 {
	if number := s.newestWithKey(q, e, job); number < job {
		return number
	}
	if older := s.scanIndex(q, e, job-1, 1); len(older) > 0 {
		return older[0]
	}
	return 0
}

// jobsWithKey yields up to maxSharedKeys open or ended jobs with a key, from newest to oldest.
func (s *state) jobsWithKey(q *queue, e jobstate.IndexEntry) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		number := s.newestWithKey(q, e, 0)
		for left := maxSharedKeys; left > 0 && number != 0 && yield(number); left-- {
			number = s.newestBefore(q, e, number)
		}
	}
}

// scanIndex returns some jobs with a key, from a number downwards.
func (s *state) scanIndex(q *queue, e jobstate.IndexEntry, from uint64, count int) (numbers []uint64) {
	_, upper := store.IndexedUnder(q.Rec.Id, e.Text, e.Ended)
	s.Batch.Scan(store.IndexKey(q.Rec.Id, e.Text, e.Ended, from), upper, func(key, _ []byte) bool {
		numbers = append(numbers, store.IndexedNumber(key))
		return len(numbers) < count
	})
	return numbers
}

func (s *state) indexWindow(key indexedKey) *window[uint64] {
	if w := s.indexWindows[key]; w != nil {
		return w
	}
	if s.indexWindows == nil || len(s.indexWindows) >= s.cache.indexedKeys {
		s.indexWindows = map[indexedKey]*window[uint64]{}
	}
	w := newWindow(indexWindowJobs, func(a, b uint64) bool { return a > b }, false)
	w.drop(math.MaxUint64)
	s.indexWindows[key] = &w
	return &w
}
