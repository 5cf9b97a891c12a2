package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// showLimiter adds the series that only limiters and their members have.
func showLimiter(out chan<- prometheus.Metric, q *fsmpb.QueueInfo) {
	state := q.GetLimiter()
	if q.GetSettings().GetLimiter() != 0 {
		gauge(out, descLimiterJobs, float64(state.GetReady()), q.Name, "ready")
		gauge(out, descLimiterJobs, float64(state.GetLeased()), q.Name, "leased")
		gauge(out, descLimiterAtLimit, boolValue(state.GetLimit() != ""), q.Name)
	}
	if limiter := q.GetSettings().GetLimitedBy(); limiter != "" {
		waits := state.GetLimit() != "" || state.GetWaitingGroups() > 0
		gauge(out, descQueueWaitsForLimiter, boolValue(waits), q.Name, limiter)
	}
}
