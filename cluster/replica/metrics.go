package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Metrics are the counters and histograms of a replica. docs/metrics.md describes them.
type Metrics struct {
	leaderChanges   prometheus.Counter
	proposalsFailed prometheus.Counter
	commitSeconds   prometheus.Histogram
	entryCommands   prometheus.Histogram
	applySeconds    prometheus.Histogram
	syncSeconds     prometheus.Histogram
	appendedBytes   prometheus.Counter
	flushSeconds    prometheus.Histogram
	snapshotSeconds prometheus.Histogram
	snapshotAt      prometheus.Gauge

	taskReturned, taskStopped, taskDeleted prometheus.Counter

	writes     atomic.Uint64
	lastWrites [500]atomic.Int64 // durations, as a ring
}

// NewMetrics registers the metrics of one replica. registry may be nil.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	f := promauto.With(registry)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Name: "fastqueue_" + name, Help: help})
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return f.NewHistogram(prometheus.HistogramOpts{Name: "fastqueue_" + name, Help: help, Buckets: buckets})
	}
	tasks := f.NewCounterVec(prometheus.CounterOpts{Name: "fastqueue_task_messages_total",
		Help: "Messages that tasks returned, stopped or deleted. Leader only."}, []string{"action"})
	return &Metrics{
		taskReturned: tasks.WithLabelValues("return"), taskDeleted: tasks.WithLabelValues("delete"),
		taskStopped: tasks.WithLabelValues("stop"),
		leaderChanges: counter("raft_leader_changes_total",
			"Leader changes seen by this node."),
		proposalsFailed: counter("raft_proposals_failed_total",
			"Commands that the leader rejected or whose outcome is unknown. Leader only."),
		commitSeconds: histogram("raft_commit_seconds",
			"Time to commit and apply a log entry. Leader only.", callBuckets()),
		entryCommands: histogram("raft_entry_commands",
			"Commands in a log entry. Leader only.", prometheus.ExponentialBuckets(1, 2, 10)),
		applySeconds: histogram("apply_seconds",
			"Time to apply a batch of committed log entries.", callBuckets()),
		syncSeconds: histogram("wal_fsync_seconds",
			"Time to write to the Raft log, including fsync.", callBuckets()),
		appendedBytes: counter("wal_appended_bytes_total",
			"Bytes of log entries appended to the Raft log, after compression."),
		flushSeconds: histogram("store_flush_seconds",
			"Time to write the state to disk for a snapshot.", slowBuckets()),
		snapshotSeconds: histogram("snapshot_seconds",
			"Time to take a snapshot and compact the log.", slowBuckets()),
		snapshotAt: f.NewGauge(prometheus.GaugeOpts{Name: "fastqueue_snapshot_last_timestamp_seconds",
			Help: "Time of the last snapshot since the process started, or 0."}),
	}
}

// callBuckets are for calls that usually take milliseconds. They include the thresholds of the
// alerts.
func callBuckets() []float64 {
	return []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}
}

// slowBuckets are for calls that may take seconds.
func slowBuckets() []float64 { return []float64{.001, .005, .01, .05, .1, .25, .5, 1, 2.5, 5, 10, 30} }

// wrote records a write of the log store.
func (m *Metrics) wrote(_ string, d time.Duration, entries, bytes int) {
	m.syncSeconds.Observe(d.Seconds())
	m.lastWrites[(m.writes.Add(1)-1)%uint64(len(m.lastWrites))].Store(int64(d))
	if entries > 0 {
		m.appendedBytes.Add(float64(bytes))
	}
}

// WriteP99 returns the 99th percentile of the last writes to the log, or 0 before the first one.
func (m *Metrics) WriteP99() time.Duration {
	last := make([]int64, max(1, min(m.writes.Load(), uint64(len(m.lastWrites)))))
	for i := range last {
		last[i] = m.lastWrites[i].Load()
	}
	slices.Sort(last)
	return time.Duration(last[len(last)*99/100])
}

func (m *Metrics) flushed(d time.Duration) { m.flushSeconds.Observe(d.Seconds()) }

// snapshotted records a finished snapshot.
func (m *Metrics) snapshotted(began, now time.Time) {
	m.snapshotSeconds.Observe(now.Sub(began).Seconds())
	m.snapshotAt.Set(float64(now.UnixMilli()) / 1000)
}

// taskHandled counts the messages of one step of a task.
func (m *Metrics) taskHandled(before, after *fsmpb.Task) {
	handled := m.taskDeleted
	if after.GetCreate().GetReturn() != nil {
		handled = m.taskReturned
	} else if after.GetCreate().GetStop() != nil {
		handled = m.taskStopped
	}
	handled.Add(float64(after.GetDone() - before.GetDone()))
}
