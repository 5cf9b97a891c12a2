package history

import (
	"maps"
	"slices"
)

// Ledger has the jobs of one order, and what searches have found of them after the last write.
// The order is a label of each job, and its customer is their group.
type Ledger struct {
	Order string
	Jobs  map[string]*LedgerJob // by body, which is unique
	Found []string              // the bodies that a search for the order has returned
	Count int                   // the jobs that a count for the customer has reported

	hadErasure bool
}

// NewLedger returns the ledger of an order without jobs.
func NewLedger(order string) *Ledger { return &Ledger{Order: order, Jobs: map[string]*LedgerJob{}} }

// Add records a request that stores a job. A late attempt of an earlier erasure can still delete it.
func (l *Ledger) Add(body string, sent Outcome) *LedgerJob {
	job := &LedgerJob{Sent: sent, Erased: Rejected}
	if l.hadErasure {
		job.Erased = Unknown
	}
	l.Jobs[body] = job
	return job
}

// LedgerJob is what the requests about a job say of its existence.
type LedgerJob struct {
	Sent, Erased Outcome // Erased is Rejected unless an erasure has begun
	Inherits     bool    // it is a follow-up job, which has no label or group of its own
	Moved        bool
}

// SearchCases counts the situations for I47.
type SearchCases struct {
	Inherited int // a search had to find a follow-up job
	Moved     int // a search had to find a job that had moved
	Erased    int // a search had to omit an erased job
}

func (c SearchCases) counts() []caseCount {
	return []caseCount{
		{"searches for inherited labels (I47)", c.Inherited},
		{"searches for moved jobs (I47)", c.Moved},
		{"searches for erased jobs (I47)", c.Erased},
	}
}

// Erase records an erasure of the customer. A send with an unknown outcome can still arrive after a
// confirmed erasure, and an erasure that has failed may have deleted some of the jobs.
func (l *Ledger) Erase(isConfirmed bool) {
	l.hadErasure = true
	for _, job := range l.Jobs {
		if isConfirmed && job.Sent == OK {
			job.Erased = OK
		} else if job.Erased != OK {
			job.Erased = Unknown
		}
	}
}

// AddLedger records an order after its searches.
func (h *History) AddLedger(l *Ledger) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ledgers = append(h.ledgers, l)
}

// checkLedgers finds searches and counts that differ from the ledger of their order (I47).
func (c *check) checkLedgers() {
	for _, l := range c.h.ledgers {
		found := map[string]int{}
		for _, body := range l.Found {
			found[body]++
			if l.Jobs[body] == nil {
				c.add(SearchWrong, "the search for order %s has found %s of another order", l.Order, body)
			}
		}
		for _, body := range slices.Sorted(maps.Keys(l.Jobs)) {
			job, least, most := l.Jobs[body], 0, 1
			switch {
			case job.Sent == Rejected:
				most = 0
			case job.Erased == OK:
				most = 0
				c.cases.Searches.Erased++
			case job.Sent == OK && job.Erased == Rejected:
				least = 1
				c.cases.Searches.add(job)
			}
			if found[body] < least || found[body] > most {
				c.add(SearchWrong, "the search for order %s has found %s %d times: %+v", l.Order, body, found[body], *job)
			}
		}
		if l.Count != len(l.Found) {
			c.add(SearchWrong, "order %s has %d jobs, but its customer has %d", l.Order, len(l.Found), l.Count)
		}
	}
}

func (c *SearchCases) add(job *LedgerJob) {
	if job.Inherits {
		c.Inherited++
	}
	if job.Moved {
		c.Moved++
	}
}
