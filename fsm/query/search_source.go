package query

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// The scans of a source begin short, because the page may need few of its jobs. They double, because
// each scan has a price. Both limits are units of work.
const firstRefill, longestRefill = 16, 1024

// jobSource finds the candidates of one queue in ascending order: the jobs that may match.
type jobSource struct {
	page  // for the filter
	scan  func(after uint64, visit func(number uint64, record []byte) bool)
	check func(number uint64) (jobstate.Message, *fsmpb.Message, []*fsmpb.Failure) // see page.match

	ahead   []uint64 // candidates that the search has not examined
	scanned uint64   // the last number that the scans have seen
	ended   bool
	length  int // of the next scan

	counts [jobstate.Moved + 1]uint32 // by state
}

// addSource adds the queue of a page. A state says nothing about a job's number, so a scan for three
// dead jobs among millions would read them all. The lists of such rare states are read instead,
// unless an index of labels probably has fewer candidates.
func (s *jobSearch) addSource(p page) {
	q, f := p.queue, p.query.Filter
	from := &jobSource{page: p, scanned: s.query.After, length: firstRefill}
	from.scan = func(after uint64, visit func(uint64, []byte) bool) { s.v.ScanCandidates(q, f, after, visit) }
	from.check = from.match
	s.sources = append(s.sources, from)
	listed, all := jobsIn(q, f), jobsIn(q, nil)+q.Finished.GetCount()
	isIndexed := len(queuestate.LabelHashes(q.Settings.GetLabels(), f.GetGroup(), f.GetAttributes())) > 0
	if p.withFinished || listed > s.listable || listed*jobWork > all || isIndexed && listed > firstRefill {
		return
	}
	s.listable, from.ended = s.listable-listed, true
	if listed > 0 {
		from.readLists()
	}
}

// jobsIn returns the length of the lists of a filter.
func jobsIn(q *fsmpb.Queue, f *fsmpb.MessageFilter) (n uint64) {
	for _, list := range listsOf(f) {
		if list == jobstate.FinishedLine {
			return q.Finished.GetCount()
		}
		n += *(&queuestate.Queue{Rec: q}).Counter(list)
	}
	return n
}

// readLists finds all candidates in the lists of the filter's states.
func (s *jobSource) readLists() {
	for _, list := range listsOf(s.query.Filter) {
		lower, upper := s.bounds(list)
		s.v.Scan(lower, upper, func(key, value []byte) bool {
			if number := jobstate.NumberIn(list, key, value); number > s.scanned {
				s.ahead = append(s.ahead, number)
			}
			return true
		})
	}
	slices.Sort(s.ahead)
}

// refill scans further, and returns the work that it has done.
func (s *jobSource) refill() (work int) {
	if s.ended {
		return 0
	}
	s.ended = true
	s.scan(s.scanned, func(number uint64, record []byte) bool {
		if work >= s.length {
			s.ended = false
			return false
		}
		s.scanned, work = number, work+1+len(record)/bytesPerWork
		if record == nil || hasTraces(record, s.traces) {
			s.ahead = append(s.ahead, number)
		}
		return true
	})
	s.length = min(2*s.length, longestRefill)
	return scanWork + work
}

// next returns the lowest number that the source can still have.
func (s *jobSource) next() uint64 {
	if len(s.ahead) > 0 {
		return s.ahead[0]
	}
	return s.scanned + 1
}

func (s *jobSource) isDrained() bool { return s.ended && len(s.ahead) == 0 }

// sourceHeap implements heap.Interface, with the lowest next number first.
type sourceHeap []*jobSource

func (h sourceHeap) Len() int { return len(h) }

func (h sourceHeap) Less(i, j int) bool { return h[i].next() < h[j].next() }

func (h sourceHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *sourceHeap) Push(x any) { *h = append(*h, x.(*jobSource)) }

func (h *sourceHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
