package query

import (
	"bytes"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A job does not record its schedule. So the runs of a schedule are the jobs with the deduplication
// key of its message, which the index finds in a queue of any size. Without a key, they are the
// jobs with the same content and group, and only the start of each list of the queue is searched.

// MaxRunsExamined is the number of jobs in each state that all schedules of one search share.
const MaxRunsExamined = 1_000

// ScheduleRuns are the latest jobs of a schedule that still exist.
type ScheduleRuns struct {
	Jobs    []*fsmpb.PeekedMessage // from newest to oldest, without contents and results
	Partial bool                   // the search has reached its limit, so jobs can be missing
}

// ScheduleRuns returns up to limit runs for each named schedule, from the state of this node. It
// leaves out the schedules of queues from which the user may not receive.
func (rd *Reader) ScheduleRuns(user *fsmpb.Caller, names []string, limit int) map[string]ScheduleRuns {
	rd.peeks.Lock()
	defer rd.peeks.Unlock()
	v := rd.View()
	defer v.Close()
	by, all := &access.Caller{ID: user.GetId(), Can: user.GetCan(), Origins: v}, map[string]ScheduleRuns{}
	for _, name := range names {
		schedule := Get(v, store.ScheduleKey(name), &fsmpb.Schedule{})
		if q, err := v.queueFor(by, fsmpb.Verb_RECEIVE, schedule.GetQueue()); err == nil {
			search := runSearch{
				v: v, by: by, queue: q, schedule: schedule, limit: limit,
				depth: max(limit, MaxRunsExamined/len(names)), bytesLeft: limits.MaxPeekBytes / len(names),
			}
			all[name] = search.find()
		}
	}
	return all
}

// runSearch finds the runs of one schedule.
type runSearch struct {
	v        *View
	by       *access.Caller
	queue    *fsmpb.Queue
	schedule *fsmpb.Schedule

	limit     int // runs to find
	depth     int // jobs to take from each list
	bytesLeft int // contents and results that may still be read
}

func (s *runSearch) find() (runs ScheduleRuns) {
	var numbers []uint64
	key := (&queuestate.Queue{Rec: s.queue}).KeyOf(s.schedule.Message)
	isIndexed := key != ""
	if isIndexed {
		numbers = s.withKey(key)
	} else {
		numbers, runs.Partial = s.startsOfLists()
	}
	slices.Sort(numbers)
	for _, number := range slices.Backward(slices.Compact(numbers)) {
		if s.bytesLeft < 0 {
			runs.Partial = true
			break
		}
		job, err := s.v.numbered(s.by, s.queue, number)
		if err != nil { // the job is gone, or has moved to a queue that the user may not read
			continue
		}
		m := job.Message
		if m.SentMs != 0 && m.SentMs < s.schedule.CreatedMs { // a note alone has no time of the send
			break
		}
		s.bytesLeft -= len(m.Content) + len(job.Result)
		diedElsewhere := job.Source != "" && job.Queue == ""
		if diedElsewhere || !isIndexed && !s.isSameMessage(m, key) {
			continue
		}
		m.Content, job.Result = nil, ""
		runs.Jobs = append(runs.Jobs, job)
		if len(runs.Jobs) == s.limit {
			break
		}
	}
	return runs
}

func (s *runSearch) isSameMessage(m *fsmpb.Message, key string) bool {
	planned := s.schedule.Message
	rest, hasContent := bytes.CutPrefix(m.Content, planned.GetContent()) // the planned time can follow
	return m.Key == key && m.Group == planned.GetGroup() && hasContent && (len(rest) == 0 || codec.ContentOf(rest).Planned != "")
}

// withKey returns the job that holds a key, and the newest open and ended ones that have held it.
func (s *runSearch) withKey(key string) (numbers []uint64) {
	text := jobstate.KeyText(s.queue.Settings, s.schedule.Message.GetGroup(), key)
	for _, ended := range []bool{false, true} {
		lower, upper := store.IndexedUnder(s.queue.Id, text, ended)
		end := len(numbers) + s.depth
		s.v.Scan(lower, upper, func(key, _ []byte) bool {
			numbers = append(numbers, store.IndexedNumber(key))
			return len(numbers) < end
		})
	}
	if holder := s.v.takenKey(s.queue, text).Number; holder != 0 {
		numbers = append(numbers, holder)
	}
	return numbers
}

// startsOfLists returns the first jobs of each state in the order of a peek.
func (s *runSearch) startsOfLists() (numbers []uint64, hasMore bool) {
	filter := &fsmpb.MessageFilter{Group: s.schedule.Message.GetGroup()}
	lists := page{queue: s.queue, query: &fsmpb.PeekMessages{Filter: filter}}
	for _, list := range append(listsOf(nil), jobstate.FinishedLine) {
		scan, end := s.v.frozen.Scan, len(numbers)+s.depth
		if list >= jobstate.Dead {
			scan = s.v.frozen.ScanBack
		}
		lower, upper := lists.bounds(list)
		scan(lower, upper, func(key, value []byte) bool {
			if len(numbers) == end {
				hasMore = true
				return false
			}
			numbers = append(numbers, jobstate.NumberIn(list, key, value))
			return true
		})
	}
	return numbers, hasMore
}
