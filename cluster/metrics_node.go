package cluster

import (
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics are the counters and histograms of one node. Gauges are read on demand by nodeCollector
// and queueCollector. docs/metrics.md describes all metrics.
type Metrics struct {
	registry prometheus.Registerer // may be nil
	replica  *replica.Metrics

	hashMismatches          prometheus.Counter
	forwarded               prometheus.Counter
	retries, retriesApplied prometheus.Counter
}

// NewMetrics registers the metrics of one node. registry may be nil.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(registry).NewCounter(prometheus.CounterOpts{Name: "fastqueue_" + name, Help: help})
	}
	return &Metrics{
		registry: registry, replica: replica.NewMetrics(registry),
		hashMismatches: counter("state_hash_mismatch_total",
			"Log indexes at which the state of this node differed from that of another member. Must stay 0."),
		forwarded: counter("forwarded_requests_total",
			"Requests that this node forwarded to the leader, including retries."),
		retries: counter("command_retries_total",
			"Commands sent again because the outcome of the first attempt was unknown."),
		retriesApplied: counter("command_retries_already_applied_total",
			"Retried commands that an earlier attempt had already applied."),
	}
}

// nodeCollector reads the gauges of this node on demand. It needs no leader. It omits unknown
// values, so that alerts do not mistake them for 0.
type nodeCollector struct {
	n *Node

	ready, isLeader, hasLeader, term        *prometheus.Desc
	commitIndex, appliedIndex, writtenIndex *prometheus.Desc
	pending, lagEntries, lagSeconds, skew   *prometheus.Desc
	diskFree, diskReserve, diskLow          *prometheus.Desc
	voters, votersUp, tolerance             *prometheus.Desc
	timeAhead                               *prometheus.Desc
	sets, failingSets, waits                *prometheus.Desc
	lastBackup, backupInterval              *prometheus.Desc
	isStandby, standbyUp, standbyLag        *prometheus.Desc
	paused, foreignPeers                    *prometheus.Desc
}

func newNodeCollector(n *Node) *nodeCollector {
	return &nodeCollector{
		n:            n,
		ready:        desc("node_ready", "1 if the node accepts requests (/readyz), otherwise 0."),
		isLeader:     desc("raft_is_leader", "1 if this node is the leader, otherwise 0."),
		hasLeader:    desc("raft_has_leader", "1 if this node knows the leader, otherwise 0."),
		term:         desc("raft_term", "Raft term. It rises with each election."),
		commitIndex:  desc("raft_commit_index", "Last log entry that this node knows to be committed."),
		appliedIndex: desc("raft_applied_index", "Last log entry that this node has applied."),
		writtenIndex: desc("raft_last_written_index", "Last log entry on this node's disk."),
		pending:      desc("raft_proposals_pending", "Commands that have no result yet. Leader only."),
		lagEntries:   desc("raft_follower_lag_entries", "Log entries that the peer has not applied yet.", "peer"),
		lagSeconds:   desc("raft_follower_lag_seconds", "Age of the newest log entry that the peer has applied, or 0 if it has applied all.", "peer"),
		skew:         desc("clock_skew_seconds", "How far the peer's clock is ahead of this node's clock.", "peer"),
		foreignPeers: desc("foreign_peers", "Addresses in --peers at which a node of another cluster responds. Must stay 0."),
		timeAhead:    desc("time_ahead_seconds", "How far the time of the cluster is ahead of the clocks of its nodes, or 0."),
		diskFree:     desc("disk_free_bytes", "Free space on the disk that holds the data directory."),
		diskReserve:  desc("disk_reserve_bytes", "Disk space that should stay free (--disk-reserve)."),
		diskLow:      desc("disk_low", "1 if the free disk space is below the reserve, otherwise 0."),
		sets:         desc("sets", "Sets by status: running or ended.", "status"),
		failingSets:  desc("sets_failing", "Sets that cannot send their message."),
		waits:        desc("waits", "Callers that are waiting for a job or a set. Leader only."),
		voters:       desc("voters", "Number of voters in the cluster."),
		votersUp:     desc("voters_up", "Number of voters that responded to this node in the last three seconds."),
		tolerance:    desc("failure_tolerance", "Number of voters that can still fail before writes stop."),

		isStandby:  desc("node_standby", "1 if this node is a standby, otherwise 0."),
		standbyUp:  desc("standby_up", "1 if the standby responded to this node in the last three seconds, otherwise 0.", "peer"),
		standbyLag: desc("standby_lag_seconds", "Age of the newest log entry that the standby has applied, or 0 if it has applied all.", "peer"),
		paused:     desc("cluster_paused", "1 between restore --paused and cluster resume, otherwise 0."),

		lastBackup:     desc("backup_last_success_timestamp_seconds", "Planned time of the newest scheduled backup, or 0. Only with --backup-to."),
		backupInterval: desc("backup_interval_seconds", "Time between two scheduled backups (--backup-every). Only with --backup-to."),
	}
}

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("fastqueue_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (c *nodeCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.ready, c.isLeader, c.hasLeader, c.term, c.commitIndex, c.appliedIndex, c.writtenIndex, c.pending, c.lagEntries, c.lagSeconds,
		c.skew, c.timeAhead, c.diskFree, c.diskReserve, c.diskLow, c.voters, c.votersUp, c.tolerance,
		c.lastBackup, c.backupInterval, c.sets, c.failingSets, c.waits, c.isStandby, c.standbyUp, c.standbyLag, c.paused,
		c.foreignPeers,
	} {
		out <- d
	}
}

// gauge sends one value.
func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func boolValue(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// Collect implements prometheus.Collector.
func (c *nodeCollector) Collect(out chan<- prometheus.Metric) {
	n := c.n
	gauge(out, c.ready, boolValue(len(n.Ready()) == 0))
	gauge(out, c.isStandby, boolValue(n.config.Standby))
	c.collectDisk(out)
	if s := n.config.Backups; s.To != nil {
		gauge(out, c.lastBackup, float64(n.lastBackup.Load()/1000))
		gauge(out, c.backupInterval, s.Every.Seconds())
	}
	r := n.replica.Load()
	if r == nil {
		gauge(out, c.isLeader, 0)
		gauge(out, c.hasLeader, 0)
		return
	}
	gauge(out, c.isLeader, boolValue(r.Leads()))
	gauge(out, c.hasLeader, boolValue(r.Leader() != ""))
	gauge(out, c.term, float64(r.Term()))
	gauge(out, c.commitIndex, float64(r.CommitIndex()))
	gauge(out, c.appliedIndex, float64(r.FSM().Applied()))
	gauge(out, c.writtenIndex, float64(r.WrittenIndex()))
	gauge(out, c.timeAhead, r.TimeAhead().Seconds())
	gauge(out, c.paused, boolValue(r.FSM().Paused()))
	gauge(out, c.foreignPeers, float64(len(n.foreignPeers())))
	pending := 0
	if l := r.Leadership(); l != nil {
		pending = l.Pending()
		gauge(out, c.waits, float64(l.Waits()))
	}
	sets := r.FSM().SetCounters()
	gauge(out, c.sets, float64(sets.Running), "running")
	gauge(out, c.sets, float64(sets.Ended), "ended")
	gauge(out, c.failingSets, float64(sets.Failing))
	gauge(out, c.pending, float64(pending))
	c.collectMembers(out)
}

// collectDisk also works before the node has started.
func (c *nodeCollector) collectDisk(out chan<- prometheus.Metric) {
	d := *c.n.disk.Load()
	if d == (diskSpace{}) {
		var err error
		if d, err = c.n.readDisk(); err != nil {
			return
		}
	}
	gauge(out, c.diskFree, float64(d.free))
	gauge(out, c.diskReserve, float64(d.reserve))
	gauge(out, c.diskLow, boolValue(d.low))
}

// collectMembers reports the other members by name. If a name has two incarnations, it reports the
// one that responded last.
func (c *nodeCollector) collectMembers(out chan<- prometheus.Metric) {
	voters, up := 0, 0
	peers := map[string]MemberView{}
	own := c.n.ID()
	for _, m := range c.n.Cluster().Members {
		if m.Voter {
			voters++
			if m.Up {
				up++
			}
		}
		if m.ID == own {
			continue
		}
		if known, ok := peers[m.Name]; !ok || known.LastContactMs < 0 || m.Up {
			peers[m.Name] = m
		}
	}
	for name, m := range peers {
		lagSeconds := c.lagSeconds
		if m.Standby {
			lagSeconds = c.standbyLag
			gauge(out, c.standbyUp, boolValue(m.Up), name)
		}
		gauge(out, c.lagEntries, float64(m.Lag), name)
		if m.LastContactMs >= 0 {
			gauge(out, lagSeconds, m.LagSeconds, name)
		}
		if m.Up {
			gauge(out, c.skew, (time.Duration(m.ClockDifferenceMs) * time.Millisecond).Seconds(), name)
		}
	}
	gauge(out, c.voters, float64(voters))
	gauge(out, c.votersUp, float64(up))
	gauge(out, c.tolerance, float64(max(0, up-(voters/2+1))))
}
