package history

import "fmt"

// Summary counts the rarer events, which shows that the load has used all features.
func (h *History) Summary() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var restarts, tasks, duplicates, cancels, followUps, scheduled, results, waits int
	for _, r := range h.restarts {
		if r.Outcome == OK {
			restarts++
		}
	}
	for _, t := range h.tasks {
		if t.Ended {
			tasks++
		}
	}
	for _, s := range h.sends {
		if s.Duplicate {
			duplicates++
		}
	}
	for _, c := range h.cancels {
		if c.Outcome == OK {
			cancels++
		}
	}
	for _, d := range h.deletes {
		if d.Outcome == OK {
			followUps += len(d.Jobs)
		}
	}
	for _, s := range h.schedules {
		scheduled += len(s.Sent)
	}
	for _, l := range h.looks {
		if l.Result != "" {
			results++
		}
		if l.Waited {
			waits++
		}
	}
	return fmt.Sprintf("%d returned dead messages, %d tasks, %d duplicates, %d canceled keys, %d limits, %d follow-up jobs, %d scheduled messages, "+
		"%d results read, %d waits for jobs, %d sets, %d jobs of handlers, %s, %s",
		restarts, tasks, duplicates, cancels, len(h.limits), followUps, scheduled, results, waits, len(h.sets), h.begins, h.workflowSummary(),
		h.topicSummary())
}
