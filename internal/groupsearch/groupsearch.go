// Package groupsearch collects the jobs of a group from many queues, for the console and
// "fastqueue find". Only ready jobs have an index by group, so the search limits its work.
package groupsearch

import "time"

const (
	maxTime     = 3 * time.Second // after which the search begins no other queue
	maxPerQueue = 50
	maxJobs     = 500
)

// Peek returns up to limit jobs of the group, and whether the queue may have more.
// It must limit its own work, too.
type Peek[J any] func(queue string, limit int) (jobs []J, more bool, err error)

// Search returns the jobs in the order of the queues, and the queues that may have more.
func Search[J any](queues []string, peek Peek[J]) (jobs []J, incomplete []string, err error) {
	jobs, incomplete = []J{}, []string{} // not null in JSON
	began := time.Now()
	for i, queue := range queues {
		if len(jobs) >= maxJobs || time.Since(began) >= maxTime {
			return jobs, append(incomplete, queues[i:]...), nil
		}
		some, more, err := peek(queue, min(maxPerQueue, maxJobs-len(jobs)))
		if err != nil {
			return nil, nil, err
		}
		jobs = append(jobs, some...)
		if more {
			incomplete = append(incomplete, queue)
		}
	}
	return jobs, incomplete, nil
}
