package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Finished jobs give way to new messages. If the disks of most voters are low, the leader trims them. Their space takes a while to
// return, and in the meantime sends can use half of the reserve.

const (
	trimPercent = 25
	// trimPause gives reclaimSpace two rounds. Below trimFastShare of the reserve, the leader trims every second.
	trimPause     = 2 * reclaimPause
	trimFastShare = 0.75
	// Sends go on until trimGrace after the last finished job has gone, while trimLowestShare of the reserve is free.
	trimGrace       = 30 * time.Second
	trimLowestShare = 0.5
	// The smallest queues keep their finished jobs while these together take this share of the reserve
	// and of all jobs.
	trimSpareShare = 0.01
)

// trimFinished removes the oldest finished jobs while this node leads and disks are low.
func (n *Node) trimFinished(ctx context.Context) {
	r := n.replica.Load()
	ticker := time.NewTicker(diskInterval)
	defer ticker.Stop()
	var trimmed time.Time
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		jobs, l := r.FSM().FinishedJobs(), r.Leadership()
		if l == nil || !r.FSM().CanTrim(n.spareBytes(r)) {
			continue
		}
		voters, low := n.countLowDisks(r)
		if low <= voters/2 || time.Since(trimmed) < trimPause && n.medianShare(r, diskSpace.freeShare) >= trimFastShare {
			continue
		}
		n.log.Warn("removing the oldest finished jobs because disks are low", "percent", trimPercent, "finished_jobs", jobs)
		trim := &fsmpb.TrimFinished{Percent: trimPercent, SpareBytes: n.spareBytes(r)}
		if l.Record(&fsmpb.Command{Op: &fsmpb.Command_TrimFinished{TrimFinished: trim}}) == nil {
			trimmed = time.Now()
		}
	}
}

func (n *Node) spareBytes(r *replica.Replica) int64 {
	if d := n.disk.Load(); d != nil {
		return int64(min(float64(d.reserve), float64(r.FSM().Bytes())) * trimSpareShare)
	}
	return 0
}

// trimmingHelps reports whether sends can go on although disks are low. Spared jobs give one
// grace, but do not prolong it.
func (n *Node) trimmingHelps(r *replica.Replica) bool {
	if r.FSM().CanTrim(n.spareBytes(r)) || r.FSM().FinishedJobs() > 0 && !n.mostDisksLow.Load() {
		n.hadFinished.Store(new(time.Now()))
	}
	had := n.hadFinished.Load()
	return had != nil && time.Since(*had) < trimGrace && n.medianShare(r, diskSpace.freeShare) >= trimLowestShare
}

// medianShare returns the share of their reserves that half of the voters have free, at least. Voters that have never responded count as
// having all of it.
func (n *Node) medianShare(r *replica.Replica, shareOf func(diskSpace) float64) float64 {
	ids := r.Voters()
	n.mu.Lock()
	defer n.mu.Unlock()
	shares := []float64{}
	for _, id := range ids {
		free, reserve := n.statuses[id].GetDiskFree(), n.statuses[id].GetDiskReserve()
		if d := n.disk.Load(); id == n.directory.ID {
			free, reserve = d.free, d.reserve
		}
		shares = append(shares, shareOf(diskSpace{free: free, reserve: reserve}))
	}
	if slices.Sort(shares); len(shares) == 0 {
		return 1
	}
	return shares[len(shares)/2]
}
