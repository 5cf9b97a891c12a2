package console

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
)

// FlagLink returns the address of what is behind the flag, or "" if the queue's page shows that best.
func (q *queue) FlagLink() string {
	switch {
	case q.Flag == isHung:
		return q.Link("", "q", "state:leased", "q", "since-before:"+strconv.Itoa(int(q.Hung.AfterS/60))+"m")
	case q.Flag == isFailing && q.FailingSinceMs != 0:
		return q.Link("", "q", "attempts:2")
	case q.Flag == isFailing && q.Dead > 0, q.Flag == hasDead:
		return link("/dead-letters", "q", "queue:"+q.Name)
	case q.Flag == isFailing:
		return q.Link("", "q", "attempts:1")
	case q.Flag == hasBusyWorkers:
		return link("/queue", "name", q.BusyWith()[0], "q", "state:leased")
	case q.Flag == hasMuteWorkers, q.Flag == hasNoWorker:
		return q.Link("/workers")
	case q.Flag == awaitsLimiter:
		return q.LimiterLink()
	}
	return ""
}

func (q *queue) hungText() string {
	return fmt.Sprintf("%s neither reported progress nor saved a step for more than %s. The longest has been silent for %s.",
		plural(q.Hung.Count, "running job has", "running jobs have"), span(time.Duration(q.Hung.AfterS)*time.Second),
		span(q.page.Since(q.Hung.SinceMs)))
}

// connected returns the worker processes that subscribe to the queue.
func (q *queue) connected() []*cluster.Process {
	p := q.page
	if p.processesByQueue == nil {
		p.processesByQueue = map[string][]*cluster.Process{}
		for _, one := range p.processes().Processes {
			for _, served := range one.Queues {
				p.processesByQueue[served.Name] = append(p.processesByQueue[served.Name], one)
			}
		}
	}
	return p.processesByQueue[q.Name]
}

// BusyWith returns the other queues whose jobs the workers of this queue run, the one with the most jobs first.
func (q *queue) BusyWith() (names []string) {
	running := map[string]int64{}
	for _, one := range q.connected() {
		for _, other := range one.Queues {
			if other.Name == q.Name || other.Running == 0 {
				continue
			}
			if running[other.Name] == 0 {
				names = append(names, other.Name)
			}
			running[other.Name] += other.Running
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return int(running[b] - running[a]) })
	return names
}

// BusyText says why the connected workers of a starved queue take no jobs. It is empty for other queues.
func (q *queue) BusyText() string {
	if q.Flag == hasMuteWorkers {
		return "Its workers are connected, but ask for no jobs. They may be frozen, or work for a queue that you cannot see."
	} else if q.Flag != hasBusyWorkers {
		return ""
	}
	names := q.BusyWith()
	if len(names) > 3 {
		names = append(names[:2], count(len(names)-2, "other queue"))
	}
	return "Its workers are busy with " + list(names, "and") + "."
}
