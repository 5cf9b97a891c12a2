package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
)

// A handicap is a reason why another voter should lead. A leader hands over only to a voter with a
// lower handicap, so the leadership cannot circle while the handicaps stay the same.
type handicap int

const (
	noHandicap handicap = iota
	slowDisk
	damagedFile
	lowDisk
)

var handicapTexts = map[handicap]string{
	slowDisk: "the disk is slow", damagedFile: "a file is damaged", lowDisk: "the disk is low",
}

func handicapOf(s *clusterpb.StatusResult) handicap {
	switch {
	case s.DiskLow:
		return lowDisk
	case s.Damaged:
		return damagedFile
	case s.DiskSlow:
		return slowDisk
	}
	return noHandicap
}

// A write waits for the leader's disk and for a majority. So a disk counts as slow if a majority of
// the voters, without this node, is much faster: with 2 ms on both other nodes, from 25 ms, and with
// 20 ms, from 60 ms. Below the minimum, a busy CPU can cause the difference.
//
// All nodes apply the same entries, so the time that this waits for reads is compared likewise.
const (
	slowDiskFactor  = 3
	slowDiskMinimum = 25 * time.Millisecond
	slowReadPercent = 25
	// slowDiskChecks is the number of checks in a row, one each second, that make a verdict.
	slowDiskChecks = 10
)

// Slowness and stalls can come from the load, and would then follow the leadership. So a node gives
// up its leadership for these reasons ever less often.
const (
	firstHandoverPause   = 5 * time.Minute
	longestHandoverPause = time.Hour
)

// backoff spaces out handovers. The zero value allows one at once.
type backoff struct {
	last  time.Time
	pause time.Duration
}

func (b *backoff) isOver() bool { return time.Since(b.last) >= b.pause }

func (b *backoff) extend() {
	if time.Since(b.last) > 2*longestHandoverPause {
		b.pause = 0
	}
	b.last, b.pause = time.Now(), min(max(firstHandoverPause, 2*b.pause), longestHandoverPause)
}

// watchHandicaps compares this node with the other voters, and lets a better one lead.
func (n *Node) watchHandicaps(ctx context.Context, r *replica.Replica) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var afterStall, afterSlowness backoff
	var tried time.Time
	slowChecks := 0
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		others, quorum := n.otherVoters(r)
		slowChecks++
		if n.config.Standby || !isSlowerThanQuorum(r.WriteMedian(), r.ReadWaitPercent(), others, quorum) {
			slowChecks = 0
		}
		n.diskSlow.Store(slowChecks >= slowDiskChecks)
		if n.diskSlow.Load() && !r.Leads() && time.Since(afterSlowness.last) > replica.WriteTimeMemory {
			afterSlowness = backoff{} // it is slow as a follower, too, so the leader's load was not the cause
		}

		if r.WritesStalled() && len(others) >= quorum && afterStall.isOver() {
			n.log.Error("giving up the leadership, because no write has committed for ten seconds")
			r.Resign()
			afterStall.extend()
			continue
		}
		l := r.Leadership()
		if l == nil || time.Since(tried) < diskTransferInterval {
			continue
		}
		own := handicapOf(n.status(r))
		if own == noHandicap || own == slowDisk && !afterSlowness.isOver() || !n.handOver(ctx, l, own) {
			continue
		}
		if r.Leads() || own == lowDisk { // free space changes all the time, on the other nodes, too
			tried = time.Now()
		}
		if own == slowDisk && !r.Leads() {
			afterSlowness.extend()
		}
	}
}

// otherVoters returns the status of each other voter that responds and is not stopping.
func (n *Node) otherVoters(r *replica.Replica) (others []memberStatus, quorum int) {
	voters := r.Voters()
	for _, id := range voters {
		if s, isAlive := n.aliveStatus(id); isAlive && !s.Draining {
			others = append(others, s)
		}
	}
	return others, len(voters)/2 + 1
}

func isSlowerThanQuorum(write time.Duration, readWaitPercent uint32, others []memberStatus, quorum int) bool {
	writeFaster, readFaster := 0, 0
	for _, s := range others {
		if s.DiskWriteMedianUs == 0 { // a node that takes no entries
			continue
		}
		if slowDiskFactor*s.DiskWriteMedianUs <= write.Microseconds() {
			writeFaster++
		}
		if slowDiskFactor*s.ReadWaitPercent <= readWaitPercent {
			readFaster++
		}
	}
	return write >= slowDiskMinimum && writeFaster >= quorum || readWaitPercent >= slowReadPercent && readFaster >= quorum
}

// handOver transfers the leadership to a voter with a lower handicap. It reports whether it tried.
func (n *Node) handOver(ctx context.Context, l *replica.Leadership, own handicap) bool {
	target, s := n.transferTarget(ctx, n.replica.Load())
	if target == "" || handicapOf(s) >= own || n.Draining() {
		return false
	}
	n.log.Warn("transferring leadership because "+handicapTexts[own], "to", target)
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if err := l.TransferTo(ctx, target, nameOf(target)); err != nil {
		n.log.Warn("leadership transfer failed", "to", target, "error", err)
	}
	return true
}
