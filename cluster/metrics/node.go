package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster/replica"
)

// NodeCollector reads the gauges of a node on demand. It needs no leader. It omits unknown values,
// so that alerts do not mistake them for 0.
type NodeCollector struct {
	Standby      bool
	Replica      func() *replica.Replica // returns nil until the node is a member
	IsReady      func() bool
	Health       func() Health
	ForeignPeers func() []string // returns the addresses at which another cluster responds

	// Disk returns the bytes that are free, the bytes that should stay free, and whether the disk is low.
	Disk func() (free, reserve uint64, low bool, err error)

	BackupInterval time.Duration // 0: the node has no schedule for backups
	LastBackupMs   func() int64  // returns the planned time of the newest scheduled backup, or 0
}

// Health is the cluster as the node sees it.
type Health struct {
	Members          []Member
	WritesStalled    bool
	FailureTolerance int // voters that can still fail before writes stop
}

// Member is what the metrics show of one member. cluster.MemberView explains the fields.
type Member struct {
	Name               string
	IsSelf             bool // the member is the node that reports the metrics
	Voter, Standby, Up bool
	DiskSlow, Damaged  bool
	Lag                uint64
	LagSeconds         float64
	LastContactMs      int64
	ClockDifferenceMs  int64
}

var (
	descReady        = nodeDescs.add("node_ready", "1 if the node accepts requests (/readyz), otherwise 0.")
	descIsLeader     = nodeDescs.add("raft_is_leader", "1 if this node is the leader, otherwise 0.")
	descHasLeader    = nodeDescs.add("raft_has_leader", "1 if this node knows the leader, otherwise 0.")
	descTerm         = nodeDescs.add("raft_term", "Raft term. It rises with each election.")
	descCommitIndex  = nodeDescs.add("raft_commit_index", "Last log entry that this node knows to be committed.")
	descAppliedIndex = nodeDescs.add("raft_applied_index", "Last log entry that this node has applied.")
	descWrittenIndex = nodeDescs.add("raft_last_written_index", "Last log entry on this node's disk.")
	descPending      = nodeDescs.add("raft_proposals_pending", "Commands that have no result yet. Leader only.")
	descLagEntries   = nodeDescs.add("raft_follower_lag_entries", "Log entries that the peer has not applied yet.", "peer")
	descLagSeconds   = nodeDescs.add("raft_follower_lag_seconds", "Age of the newest log entry that the peer has applied, or 0 if it has applied all.", "peer")
	descSkew         = nodeDescs.add("clock_skew_seconds", "How far the peer's clock is ahead of this node's clock.", "peer")
	descForeignPeers = nodeDescs.add("foreign_peers", "Addresses in --peers at which a node of another cluster responds. Must stay 0.")
	descTimeAhead    = nodeDescs.add("time_ahead_seconds", "How far the time of the cluster is ahead of the clocks of its nodes, or 0.")
	descDiskFree     = nodeDescs.add("disk_free_bytes", "Free space on the disk that holds the data directory.")
	descDiskReserve  = nodeDescs.add("disk_reserve_bytes", "Disk space that should stay free (--disk-reserve).")
	descDiskLow      = nodeDescs.add("disk_low", "1 if the free disk space is below the reserve, otherwise 0.")
	descSets         = nodeDescs.add("sets", "Sets by status: running or ended.", "status")
	descFailingSets  = nodeDescs.add("sets_failing", "Sets that cannot send their message.")
	descExpiredSets  = nodeDescs.add("sets_expired", "Sets with members that have expired without a seal, and never send their message.")
	descWaits        = nodeDescs.add("waits", "Callers that are waiting for a job, its output or a set. Leader only.")
	descOutput       = nodeDescs.add("output_bytes_total", "Output of jobs that this node has applied, by outcome: stored or missing.", "outcome")
	descVoters       = nodeDescs.add("voters", "Number of voters in the cluster.")
	descVotersUp     = nodeDescs.add("voters_up", "Number of voters that responded to this node in the last three seconds.")
	descTolerance    = nodeDescs.add("failure_tolerance", "Number of voters that can still fail before writes stop.")

	descStalled  = nodeDescs.add("writes_stalled", "1 if a leader exists, but the writes through a node have failed for ten seconds, otherwise 0.")
	descDiskSlow = nodeDescs.add("disk_slow", "1 if this node's disk is several times slower than those of a majority, otherwise 0.")
	descDamaged  = nodeDescs.add("state_damaged", "1 if a file of this node's state cannot be read, otherwise 0.")

	descIsStandby  = nodeDescs.add("node_standby", "1 if this node is a standby, otherwise 0.")
	descStandbyUp  = nodeDescs.add("standby_up", "1 if the standby responded to this node in the last three seconds, otherwise 0.", "peer")
	descStandbyLag = nodeDescs.add("standby_lag_seconds", "Age of the newest log entry that the standby has applied, or 0 if it has applied all.", "peer")
	descPaused     = nodeDescs.add("cluster_paused", "1 between restore and cluster resume, otherwise 0.")

	descLastBackup     = nodeDescs.add("backup_last_success_timestamp_seconds", "Planned time of the newest scheduled backup, or 0. Only with --backup-to.")
	descBackupInterval = nodeDescs.add("backup_interval_seconds", "Time between two scheduled backups (--backup-every). Only with --backup-to.")
)

// Describe implements prometheus.Collector.
func (c *NodeCollector) Describe(out chan<- *prometheus.Desc) { nodeDescs.describe(out) }

// Collect implements prometheus.Collector.
func (c *NodeCollector) Collect(out chan<- prometheus.Metric) {
	gauge(out, descReady, boolValue(c.IsReady()))
	gauge(out, descIsStandby, boolValue(c.Standby))
	c.collectDisk(out)
	if c.BackupInterval > 0 {
		gauge(out, descLastBackup, float64(c.LastBackupMs()/1000))
		gauge(out, descBackupInterval, c.BackupInterval.Seconds())
	}
	r := c.Replica()
	if r == nil {
		gauge(out, descIsLeader, 0)
		gauge(out, descHasLeader, 0)
		return
	}
	gauge(out, descIsLeader, boolValue(r.Leads()))
	gauge(out, descHasLeader, boolValue(r.Leader() != ""))
	gauge(out, descTerm, float64(r.Term()))
	gauge(out, descCommitIndex, float64(r.CommitIndex()))
	gauge(out, descAppliedIndex, float64(r.FSM().Applied()))
	gauge(out, descWrittenIndex, float64(r.WrittenIndex()))
	gauge(out, descTimeAhead, r.TimeAhead().Seconds())
	gauge(out, descPaused, boolValue(r.FSM().Paused()))
	gauge(out, descForeignPeers, float64(len(c.ForeignPeers())))
	pending := 0
	if l := r.Leadership(); l != nil {
		pending = l.Pending()
		gauge(out, descWaits, float64(l.Waits()))
	}
	sets := r.FSM().SetCounters()
	gauge(out, descSets, float64(sets.Running), "running")
	gauge(out, descSets, float64(sets.Ended), "ended")
	gauge(out, descFailingSets, float64(sets.Failing))
	gauge(out, descExpiredSets, float64(r.FSM().ExpiredSets()))
	stored, missing := r.FSM().OutputBytes()
	out <- prometheus.MustNewConstMetric(descOutput, prometheus.CounterValue, float64(stored), "stored")
	out <- prometheus.MustNewConstMetric(descOutput, prometheus.CounterValue, float64(missing), "missing")
	gauge(out, descPending, float64(pending))
	c.collectMembers(out)
}

// collectDisk also works before the node has started.
func (c *NodeCollector) collectDisk(out chan<- prometheus.Metric) {
	free, reserve, low, err := c.Disk()
	if err != nil {
		return
	}
	gauge(out, descDiskFree, float64(free))
	gauge(out, descDiskReserve, float64(reserve))
	gauge(out, descDiskLow, boolValue(low))
}

// collectMembers reports the other members by name. If a name has two incarnations, it reports the
// one that responded last.
func (c *NodeCollector) collectMembers(out chan<- prometheus.Metric) {
	voters, up := 0, 0
	peers := map[string]Member{}
	health := c.Health()
	gauge(out, descStalled, boolValue(health.WritesStalled))
	for _, m := range health.Members {
		if m.Voter {
			voters++
			if m.Up {
				up++
			}
		}
		if m.IsSelf {
			gauge(out, descDiskSlow, boolValue(m.DiskSlow))
			gauge(out, descDamaged, boolValue(m.Damaged))
			continue
		}
		if known, ok := peers[m.Name]; !ok || known.LastContactMs < 0 || m.Up {
			peers[m.Name] = m
		}
	}
	for name, m := range peers {
		lagSeconds := descLagSeconds
		if m.Standby {
			lagSeconds = descStandbyLag
			gauge(out, descStandbyUp, boolValue(m.Up), name)
		}
		gauge(out, descLagEntries, float64(m.Lag), name)
		if m.LastContactMs >= 0 {
			gauge(out, lagSeconds, m.LagSeconds, name)
		}
		if m.Up {
			gauge(out, descSkew, (time.Duration(m.ClockDifferenceMs) * time.Millisecond).Seconds(), name)
		}
	}
	gauge(out, descVoters, float64(voters))
	gauge(out, descVotersUp, float64(up))
	gauge(out, descTolerance, float64(health.FailureTolerance))
}
