package fsm

import (
	"iter"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// QueuesWithPrefix returns the queues whose names begin with a prefix, in any order.
func (s *state) QueuesWithPrefix(prefix string) iter.Seq[*queuestate.Queue] {
	return func(yield func(*queuestate.Queue) bool) {
		for name, q := range s.queues {
			if strings.HasPrefix(name, prefix) && !yield(&q.Queue) {
				return
			}
		}
	}
}

// PublishQuota shows other goroutines the new quota of a queue, which can be nil.
func (s *state) PublishQuota(q *queuestate.Queue, to *queuestate.Quota) {
	s.whole(q).published.Quota.Store(to)
}

// TrimOldest removes the oldest finished job of a queue.
func (s *state) TrimOldest(q *queuestate.Queue) { s.trimOldest(s.whole(q)) }

// quotaDue handles the timer of a quota. The search among its queues counts as work, too.
func (s *state) quotaDue(t *queuestate.Quota) (handled int) {
	return max(1, s.quotas.Trim(t, s.budget.duePerTurn)) + len(t.Queues)/maxDuePerTurn
}

func (f *FSM) publishUsage() {
	now, old := published.Usage{Quotas: f.state.quotas.Sorted, Counting: f.state.uncounted != nil}, f.published.Usage.Load()
	isSame := old != nil && old.Counting == now.Counting && len(old.Quotas) == len(now.Quotas) &&
		(len(now.Quotas) == 0 || &old.Quotas[0] == &now.Quotas[0])
	if !isSame {
		f.published.Usage.Store(new(now))
	}
	f.published.FinishedBytes.Store(f.state.finishedBytes)
	f.published.AllBytes.Store(f.state.allBytes)
}
