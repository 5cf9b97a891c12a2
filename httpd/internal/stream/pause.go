package stream

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A worker returns the jobs that it gets until its pause is confirmed. So no job that was leased
// before the pause may follow that result.

// pausedQueues returns the queues in which a part has paused anything.
func pausedQueues(part *fsmpb.Part, results []*fsmpb.OperationResult) (queues []string) {
	for i, o := range part.Operations {
		if (o.Change.GetPause() != nil || o.Return.GetPause() != nil) && results[i].Error == nil {
			queues = append(queues, cmp.Or(o.Queue, part.Queue))
		}
	}
	return queues
}

// outdatePolls waits for the pushes in progress. The other open polls of the queues then requeue
// their jobs and receive again.
func (st *stream) outdatePolls(queues []string) {
	st.pushing.Lock()
	defer st.pushing.Unlock()
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, u := range st.subscriptions {
		if slices.Contains(queues, u.queue) {
			for _, p := range u.polls {
				p.outdated = true
			}
		}
	}
}
