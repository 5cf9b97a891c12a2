package query

import (
	"cmp"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// This file finds the queues whose jobs hang or always fail. Nothing here is stored in the state, and
// no result of a command depends on it.
//
// Workers renew the leases of hung jobs too, so only a new attempt, a progress text and a step count
// as progress. A job is hung if it has made none for five minutes, and for three times as long as the
// successful jobs of its queue take. In a queue of 10-minute jobs, that is after 30 minutes.
//
// A queue is failing if three retries have failed since its last success, and a job with a failed
// retry is still open. That stays true however long the jobs wait for their next attempts.
const (
	minHungTime    = 5 * time.Minute
	hungRunFactor  = 3
	failingRetries = 3

	// EarlyProgressMS spares short jobs the bookkeeping: progress this soon counts as the attempt's start.
	EarlyProgressMS = 10_000
)

// AddTrouble sets the fields of queues that tell of hung and failing jobs. It reads a limited number of jobs.
func (rd *Reader) AddTrouble(queues []*fsmpb.QueueInfo, now time.Time) {
	v := rd.CurrentView()
	defer v.Close()
	var silent, failing []search
	for _, q := range queues {
		p := rd.published.Queue(q.Name)
		if q.Leased > 0 && now.UnixMilli()-p.Progress.OldestMS.Load() >= minHungTime.Milliseconds() {
			silent = append(silent, search{q, &p.Silence})
		}
		if q.Delayed+q.Leased+q.Ready == 0 {
			continue
		}
		streak, known := rd.History().Streak(q.Name), p.Failing.Load()
		if isRuledOut := known != nil && !known.IsFailing && known.Streak == streak; streak.Retries >= failingRetries && !isRuledOut {
			failing = append(failing, search{q, &p.Failing})
		}
	}
	for q, found := range runSearches(silent, now, v.searchProgress) {
		q.Hung = found.Hung
	}
	for q, found := range runSearches(failing, now, v.searchFailures) {
		if found.IsFailing {
			q.FailingSinceMs = found.Streak.SinceMS
		}
	}
}

// Silences returns by queue for how long the most silent leased job has made no progress. It reads a limited number of jobs.
func (v *View) Silences(queues []*fsmpb.QueueInfo, now time.Time) map[string]time.Duration {
	var searches []search
	for _, q := range queues {
		if q.Leased > 0 {
			searches = append(searches, search{q, &v.reader.published.Queue(q.Name).Silence})
		}
	}
	silences := map[string]time.Duration{}
	for q, found := range runSearches(searches, now, v.searchProgress) {
		silences[q.Name] = found.Silence
	}
	return silences
}

// searchProgress looks for leased jobs without progress.
func (v *View) searchProgress(q *fsmpb.QueueInfo, found *published.Finding) {
	p := v.reader.published.Queue(q.Name)
	limit := max(minHungTime, hungRunFactor*v.reader.History().Recent(found.At, history.MaxMinutes, q.Name).MeanRun())
	oldestMS, hung := found.At.UnixMilli(), uint64(0)
	v.searchJobs(p.ID, jobstate.Leased, func(m *jobstate.Message) bool {
		ms := p.Progress.LastMS(m, p.LoadedMS)
		oldestMS = min(oldestMS, ms)
		if ms < found.At.Add(-limit).UnixMilli() {
			hung++
		}
		found.Examined++
		return false
	})
	p.Progress.OldestMS.Store(oldestMS)
	found.Silence = found.At.Sub(time.UnixMilli(oldestMS))
	if hung > 0 {
		found.Hung = &fsmpb.HungJobs{Count: hung, SinceMs: oldestMS, AfterS: uint32(limit.Seconds())}
	}
}

// searchFailures looks for an open job that has had a failed retry.
func (v *View) searchFailures(q *fsmpb.QueueInfo, found *published.Finding) {
	found.Streak = v.reader.History().Streak(q.Name)
	hasFailedRetry := func(m *jobstate.Message) bool {
		found.Examined++
		return m.Failed && (m.Attempts > 2 || m.Attempts == 2 && m.State != jobstate.Leased)
	}
	for _, state := range [...]fsmpb.MessageState{jobstate.Delayed, jobstate.Leased, jobstate.Ready} {
		found.IsFailing = found.IsFailing || v.searchJobs(v.reader.published.Queue(q.Name).ID, state, hasFailedRetry)
	}
}

// searchJobs reports whether one of the first limits.MaxPeekExamined jobs in a state matches.
func (v *View) searchJobs(queue uint64, state fsmpb.MessageState, matches func(*jobstate.Message) bool) (found bool) {
	lower, upper := store.Timeline(queue, byte(state))
	if state == jobstate.Ready {
		lower, upper = store.Ready(queue)
	}
	examined := 0
	v.Scan(lower, upper, func(key, value []byte) bool {
		m := v.messageState(queue, jobstate.NumberIn(state, key, value))
		found, examined = matches(&m), examined+1
		return !found && examined < limits.MaxPeekExamined
	})
	return found
}

// A request can ask for the trouble of all queues, and clients can repeat it many times a second. So a search that has
// read many jobs is reused for a while, and all searches of a request share a budget. The queues that it does not
// cover keep their last result, and come first in the next request.
const (
	reusedFromJobs  = 200
	findingLifetime = 5 * time.Second
	searchBudget    = 2 * limits.MaxPeekExamined // jobs after which a request begins no further search
)

// search names a queue, and the place of its last finding.
type search struct {
	queue *fsmpb.QueueInfo
	last  *atomic.Pointer[published.Finding]
}

// runSearches returns the findings of the queues. That of a queue which has never had its turn is empty.
func runSearches(searches []search, now time.Time, run func(*fsmpb.QueueInfo, *published.Finding)) iter.Seq2[*fsmpb.QueueInfo, *published.Finding] {
	lastOf := func(s search) *published.Finding { return cmp.Or(s.last.Load(), &published.Finding{}) }
	slices.SortStableFunc(searches, func(a, b search) int { return lastOf(a).At.Compare(lastOf(b).At) })
	return func(yield func(*fsmpb.QueueInfo, *published.Finding) bool) {
		budget := searchBudget
		for _, s := range searches {
			found := lastOf(s)
			if isReused := found.Examined >= reusedFromJobs && now.Sub(found.At).Abs() < findingLifetime; !isReused && budget > 0 {
				found = &published.Finding{At: now}
				run(s.queue, found)
				s.last.Store(found)
				budget -= found.Examined
			}
			if !yield(s.queue, found) {
				return
			}
		}
	}
}
