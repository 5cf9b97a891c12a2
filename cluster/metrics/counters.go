package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/fastqueue/fastqueue/cluster/replica"
)

// Counters are the metrics that one node updates while it works.
type Counters struct {
	Registry prometheus.Registerer // the node also registers its collectors here; may be nil
	Replica  *replica.Metrics

	HashMismatches          prometheus.Counter
	Forwarded               prometheus.Counter
	Retries, RetriesApplied prometheus.Counter
}

// NewCounters registers the counters and histograms of one node. registry may be nil.
func NewCounters(registry prometheus.Registerer) *Counters {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(registry).NewCounter(prometheus.CounterOpts{Name: "fastqueue_" + name, Help: help})
	}
	return &Counters{
		Registry: registry, Replica: replica.NewMetrics(registry),
		HashMismatches: counter("state_hash_mismatch_total",
			"Log indexes at which the state of this node differed from that of another member. Must stay 0."),
		Forwarded: counter("forwarded_requests_total",
			"Requests that this node forwarded to the leader, including retries."),
		Retries: counter("command_retries_total",
			"Commands sent again because the outcome of the first attempt was unknown."),
		RetriesApplied: counter("command_retries_already_applied_total",
			"Retried commands that an earlier attempt had already applied."),
	}
}
