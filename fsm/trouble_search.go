package fsm

import (
	"cmp"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// A request can ask for the trouble of all queues, and clients can repeat it many times a second. So a search that has
// read many jobs is reused for a while, and all searches of a request share a budget. The queues that it does not
// cover keep their last result, and come first in the next request.
const (
	reusedFromJobs  = 200
	findingLifetime = 5 * time.Second
	searchBudget    = 2 * MaxPeekExamined // jobs after which a request begins no further search
)

// finding is the result of a search. Requests share it, so it never changes.
type finding struct {
	at       time.Time
	examined int

	silence time.Duration // at the time of the search, so that an old finding makes no job look hung
	hung    *fsmpb.HungJobs

	isFailing bool
	streak    history.Streak // before the search
}

// search names a queue, and the place of its last finding.
type search struct {
	queue *fsmpb.QueueInfo
	last  *atomic.Pointer[finding]
}

// runSearches returns the findings of the queues. That of a queue which has never had its turn is empty.
func runSearches(searches []search, now time.Time, run func(*fsmpb.QueueInfo, *finding)) iter.Seq2[*fsmpb.QueueInfo, *finding] {
	lastOf := func(s search) *finding { return cmp.Or(s.last.Load(), &finding{}) }
	slices.SortStableFunc(searches, func(a, b search) int { return lastOf(a).at.Compare(lastOf(b).at) })
	return func(yield func(*fsmpb.QueueInfo, *finding) bool) {
		budget := searchBudget
		for _, s := range searches {
			found := lastOf(s)
			if isReused := found.examined >= reusedFromJobs && now.Sub(found.at).Abs() < findingLifetime; !isReused && budget > 0 {
				found = &finding{at: now}
				run(s.queue, found)
				s.last.Store(found)
				budget -= found.examined
			}
			if !yield(s.queue, found) {
				return
			}
		}
	}
}
