package query

import (
	"container/heap"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// MaxSearchWork limits one page of a search, in small records.
const MaxSearchWork = 250_000

// A search merges the jobs of many queues by their numbers. A job keeps its number in every state
// and queue, and each page reads one snapshot of all queues. So the cursor is just a number, and the
// pages have each job once, whatever happens to the job between them.
//
// A page ends when it is full or has done its work. The unit of work is the scan of a small record.
const (
	scanWork     = 100 // to begin a scan
	jobWork      = 20  // to read the records of one job by their keys
	bytesPerWork = 512
)

// jobSearch has the state of one page.
type jobSearch struct {
	v       *View
	query   *fsmpb.SearchJobs
	sources []*jobSource // by the names of their queues
	result  *fsmpb.SearchResult

	workLeft int
	listable uint64 // jobs that sources may still take from the lists of states
	found    uint32
	size     int // bytes of the result
}

// SearchQueues returns or counts the matching jobs after a number.
func (v *View) SearchQueues(by *access.Caller, c *fsmpb.SearchJobs, work int) *fsmpb.QueryResult {
	v.freeze()
	queues, err := v.queuesToSearch(by, c)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	s := &jobSearch{v: v, query: c, result: &fsmpb.SearchResult{}, workLeft: work, listable: uint64(work / 4)}
	filter := page{
		v: v, query: &fsmpb.PeekMessages{Filter: c.Filter}, set: v.setOfFilter(c.Filter), traces: tracesOf(c.Filter),
		withFinished: c.WithFinished && (c.Filter == nil || c.Filter.State == nil),
	}
	for _, filter.queue = range queues {
		s.addSource(filter)
		if c.Erasure && filter.queue.Finished.GetNotes() > 0 {
			s.addNotes(filter)
		}
	}
	s.merge()
	s.addCounts()
	if c.Erasure && s.result.Next == 0 {
		s.result.Remnants = v.remnants(by, c.Prefix, c.Filter.GetGroup())
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Search{Search: s.result}}
}

// queuesToSearch returns the queues of a query from which the caller may receive.
func (v *View) queuesToSearch(by *access.Caller, c *fsmpb.SearchJobs) (queues []*fsmpb.Queue, err *fsmpb.Error) {
	if c.Queue != "" {
		q, err := v.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
		return []*fsmpb.Queue{q}, err
	}
	v.scanQueues(c.Prefix, by, fsmpb.Verb_RECEIVE, func(q *fsmpb.Queue) {
		if jobsIn(q, nil) > 0 || q.Finished.GetCount() > 0 {
			q.Settings.Tags, q.Settings.SqsAttributes, q.Settings.DeployRecord = nil, nil, nil // they can be large
			queues = append(queues, q)
		}
	})
	needed := RightWithin(by.Can, fsmpb.Verb_RECEIVE, c.Prefix)
	return queues, by.Lacks(needed.Verb, needed.Pattern)
}

// scanQueues visits the queues with a prefix on which the caller has a right.
func (v *View) scanQueues(prefix string, by *access.Caller, verb fsmpb.Verb, visit func(*fsmpb.Queue)) {
	v.Scan(store.QueueKey(prefix), store.QueueKey(prefix+"\xff"), func(key, value []byte) bool {
		if !rights.MayAllow(by.Can, verb, store.QueueName(key)) {
			return true
		}
		q := &fsmpb.Queue{}
		if err := codec.Decode(value, q); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		if by.MayOn(verb, q.Name, q.SelfRegistered) {
			visit(q)
		}
		return true
	})
}

// RightWithin returns the right that a request for all queues with a prefix needs: one that the
// list has for some of these names, or else one that it lacks. An empty result would tell such a
// caller that there are no jobs. Only the list decides, so a refusal reveals no queue.
func RightWithin(can []*fsmpb.Right, verb fsmpb.Verb, prefix string) *fsmpb.Right {
	for _, r := range can {
		if rights.VerbIncludes(r.Verb, verb) && (r.Pattern == rights.RegisteredQueues || strings.HasPrefix(r.Pattern, prefix)) {
			return &fsmpb.Right{Verb: verb, Pattern: r.Pattern}
		}
	}
	return &fsmpb.Right{Verb: verb, Pattern: prefix + rights.AnyQueue}
}

// merge examines the candidates of all sources in the order of their numbers. The first look at
// each source is free, so that every page advances, however many queues there are.
func (s *jobSearch) merge() {
	var open sourceHeap
	for _, from := range s.sources {
		if from.refill(); !from.isDrained() {
			open = append(open, from)
		}
	}
	heap.Init(&open)
	for last := s.query.After; len(open) > 0; {
		from := open[0]
		isFull := s.found >= s.query.Limit || s.size >= limits.MaxReceiveBytes || s.workLeft <= 0
		if isFull && from.next() > last { // a job and its notes share a number, and so a page
			s.result.Next = from.next() - 1
			return
		}
		if len(from.ahead) == 0 {
			s.workLeft -= from.refill()
		} else {
			last, from.ahead = from.ahead[0], from.ahead[1:]
			s.examine(from, last)
		}
		if from.isDrained() {
			heap.Pop(&open)
		} else {
			heap.Fix(&open, 0)
		}
	}
}

// examine adds or counts a job if it matches.
func (s *jobSearch) examine(from *jobSource, number uint64) {
	from.read = 0
	m, content, failures := from.check(number)
	s.workLeft -= jobWork + from.read/bytesPerWork
	if content == nil {
		return
	}
	s.found++
	if s.query.Count {
		from.counts[m.State]++
		return
	}
	job := s.v.peeked(from.queue, &m, content, failures)
	job.Queue = from.queue.Name
	s.result.Jobs, s.size = append(s.result.Jobs, job), s.size+proto.Size(job)
}

func (s *jobSearch) addCounts() {
	for _, from := range s.sources {
		for state, n := range from.counts {
			if n > 0 {
				count := &fsmpb.JobCount{Queue: from.queue.Name, State: fsmpb.MessageState(state), Count: n}
				s.result.Counts = append(s.result.Counts, count)
			}
		}
	}
}

// labelSample is the number of jobs by which a search judges how rare a label is.
const labelSample = 16

// ScanCandidates visits the jobs after a number that may match a filter, in ascending order, until
// visit returns false. It uses the index of the labels where that is complete. record is that of
// store.MessageKey, or nil if the scan has not read it.
func (v *View) ScanCandidates(q *fsmpb.Queue, f *fsmpb.MessageFilter, after uint64, visit func(number uint64, record []byte) bool) {
	from, jobs := min(after, math.MaxUint64-1)+1, store.MessageKey(q.Id, 0)
	hashes := queuestate.LabelHashes(q.Settings.GetLabels(), f.GetGroup(), f.GetAttributes())
	if len(hashes) == 0 {
		v.scanNumbers(jobs, from, math.MaxUint64, visit)
		return
	}
	label := queuestate.LabelKey(q.Id, v.rarestLabel(q.Id, hashes, from), 0)
	inIndex := func(number uint64, _ []byte) bool { return visit(number, nil) }
	first, end := q.Unindexed.GetFirst(), q.Unindexed.GetEnd()
	if v.scanNumbers(label, from, first, inIndex) && v.scanNumbers(jobs, max(from, first), end, visit) {
		v.scanNumbers(label, max(from, end), math.MaxUint64, inIndex)
	}
}

// rarestLabel returns the hash whose next jobs reach the highest number. So a search for one order
// in a large region reads only the jobs of the order.
func (v *View) rarestLabel(queue uint64, hashes []byte, from uint64) (rarest []byte) {
	if len(hashes) == queuestate.LabelHashBytes {
		return hashes
	}
	var highest uint64
	for hash := range slices.Chunk(hashes, queuestate.LabelHashBytes) {
		seen, last := 0, uint64(0)
		hasEnded := v.scanNumbers(queuestate.LabelKey(queue, hash, 0), from, math.MaxUint64, func(number uint64, _ []byte) bool {
			seen, last = seen+1, number
			return seen < labelSample
		})
		if hasEnded {
			return hash
		}
		if last > highest {
			rarest, highest = hash, last
		}
	}
	return rarest
}

// scanNumbers visits the records whose keys differ from key only in their number, which lies
// between from and below end. It returns false if visit does.
func (v *View) scanNumbers(key []byte, from, end uint64, visit func(number uint64, value []byte) bool) bool {
	more := true
	if from < end {
		lower, upper := store.WithNumber(slices.Clone(key), from), store.WithNumber(slices.Clone(key), end)
		v.Scan(lower, upper, func(key, value []byte) bool {
			more = visit(store.Number(key), value)
			return more
		})
	}
	return more
}
