package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster/metrics"
)

// QueueMetrics returns the metrics of the queues whose names match. The limit on series applies to
// them only, so every queue can be monitored.
func (n *Node) QueueMetrics(match func(queue string) bool) prometheus.Collector {
	return &metrics.QueueCollector{
		Standby: n.config.Standby, Replica: n.replica.Load, HasCaughtUp: n.caughtUp.Load,
		Wall: n.config.Wall, Match: match,
	}
}

// nodeMetrics returns the gauges of the node itself.
func (n *Node) nodeMetrics() prometheus.Collector {
	c := &metrics.NodeCollector{
		Standby: n.config.Standby, Replica: n.replica.Load, ForeignPeers: n.foreignPeers,
		IsReady: func() bool { return len(n.Ready()) == 0 },
		Health:  func() metrics.Health { return healthOf(n.Cluster(), n.ID()) },
		Disk: func() (free, reserve uint64, low bool, err error) {
			d := *n.disk.Load()
			if d == (diskSpace{}) { // the node has not started
				d, err = n.readDisk()
			}
			return d.free, d.reserve, d.low, err
		},
	}
	if s := n.config.Backups; s.To != nil {
		c.BackupInterval, c.LastBackupMs = s.Every, n.backups.LastPlannedMs
	}
	return c
}

func healthOf(v View, ownID string) metrics.Health {
	h := metrics.Health{WritesStalled: v.WritesStalled(), FailureTolerance: v.FailureTolerance()}
	for _, m := range v.Members {
		h.Members = append(h.Members, metrics.Member{
			Name: m.Name, IsSelf: m.ID == ownID, Voter: m.Voter, Standby: m.Standby, Up: m.Up,
			DiskSlow: m.DiskSlow, Damaged: m.Damaged, Lag: m.Lag, LagSeconds: m.LagSeconds,
			LastContactMs: m.LastContactMs, ClockDifferenceMs: m.ClockDifferenceMs,
		})
	}
	return h
}
