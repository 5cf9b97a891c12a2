package replica

import (
	"fmt"
	"os"
	"time"
)

const (
	// maxKeptLog limits the log that is kept for lagging members, in multiples of SnapshotBytes.
	maxKeptLog = 8
	// lagPeriod is how long to keep the log after a member has caught up. It may lag again right
	// after a snapshot.
	lagPeriod = 10 * time.Second
)

// snapshotDue reports whether to take a snapshot and compact the log. bytes is the growth of the
// log since the last one. The log stays if a member lags by more than half of what compaction would
// leave.
func (r *Replica) snapshotDue(bytes uint64) bool {
	first, err := r.logs.FirstIndex()
	if err != nil { // the log store is ending the process
		return false
	}
	entries := r.fsm.Applied() - min(first, r.fsm.Applied())
	if bytes < r.config.SnapshotBytes && entries < r.config.SnapshotEntries+r.config.TrailingLogs {
		return false
	}
	share := float64(r.config.SnapshotBytes) / float64(r.config.SnapshotBytes+bytes) // of the log that would stay
	left := min(r.config.TrailingLogs, uint64(share*float64(entries)))
	return r.lag.Load() <= left/2 || bytes >= maxKeptLog*r.config.SnapshotBytes
}

// Snapshot writes the state to disk and compacts the log. It reports success.
func (r *Replica) Snapshot() bool { return r.snapshot(0) }

// ShortenLog asks for a snapshot that drops the entries before an index, which no member needs.
func (r *Replica) ShortenLog(keepFrom uint64) {
	if first, err := r.logs.FirstIndex(); err == nil && first > 0 && first < keepFrom {
		r.keepFrom.Store(keepFrom)
	}
}

// ShortenLogNow is ShortenLog that waits for the snapshot. It reports success.
func (r *Replica) ShortenLogNow(keepFrom uint64) bool {
	if first, err := r.logs.FirstIndex(); err == nil && first >= keepFrom {
		return true
	}
	return r.snapshot(keepFrom)
}

// snapshot keeps the usual entries, except those before keepFrom.
func (r *Replica) snapshot(keepFrom uint64) bool {
	r.snapshotting <- struct{}{}
	defer func() { <-r.snapshotting }()
	began := time.Now()
	limits := r.raft.ReloadableConfig()
	limits.TrailingLogs = r.trailingLogs(keepFrom)
	err := r.raft.ReloadConfig(limits)
	if err == nil {
		err = r.raft.Snapshot().Error()
	}
	if err != nil {
		r.log.Info("snapshot failed", "error", err)
		return false
	}
	r.config.Metrics.snapshotted(began, time.Now())
	return true
}

// trailingLogs returns how many entries stay in the log: at most Config.TrailingLogs, and at most
// SnapshotBytes. The last entry always stays, because the next start compares it with the state.
func (r *Replica) trailingLogs(keepFrom uint64) uint64 {
	last, entries, bytes := r.raft.LastIndex(), uint64(0), uint64(0)
	for entries < min(last, r.config.TrailingLogs) && last-entries >= keepFrom {
		size, err := r.logs.sizeOf(last - entries)
		if err != nil { // the entry was compacted
			break
		}
		if bytes += size; bytes > r.config.SnapshotBytes {
			break
		}
		entries++
	}
	return max(1, entries)
}

// logGrowthBeforeStart estimates how much the log had grown since its last snapshot when the
// process started. A snapshot leaves up to twice SnapshotBytes on disk.
func (r *Replica) logGrowthBeforeStart() uint64 {
	files, err := os.ReadDir(r.config.LogDir)
	if err != nil {
		r.log.Warn("cannot read the size of the log", "error", err)
		return 0
	}
	size := uint64(0)
	for _, f := range files {
		if info, err := f.Info(); err == nil { // otherwise it was deleted
			size += uint64(info.Size())
		}
	}
	return size - min(size, 2*r.config.SnapshotBytes)
}

// KeepLog keeps the entries that the slowest member needs. It keeps them for another lagPeriod
// after the member has caught up, unless the disk is low.
func (r *Replica) KeepLog(lag uint64, diskLow bool) {
	if lag > 0 {
		r.lagged = time.Now()
	}
	if lag > 0 || diskLow || time.Since(r.lagged) > lagPeriod {
		r.lag.Store(lag)
	}
}

// watchProgress takes snapshots and ends stalled snapshot transfers. It ends the process if
// committed entries are not applied, because Pebble waits forever on a full disk.
func (r *Replica) watchProgress() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	apply, arrival := stallWatch{limit: applyStallTimeout}, stallWatch{limit: snapshotStallTimeout}
	snapshotAt, inherited := r.logs.AppendedBytes(), r.logGrowthBeforeStart()
	snapshotted := make(chan bool, 1) // a snapshot waits for Apply, so it runs in a goroutine
	running, began := false, uint64(0)
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-ticker.C:
			if apply.stalled(r.applyProgress()) {
				r.config.Fatal(fmt.Errorf("applying committed entries has made no progress for %s: the disk of %s is full or hangs", applyStallTimeout, r.config.StateDir))
			}
			if bytes, arriving := r.fsm.Store().ReceivingSnapshot(); arrival.stalled(arriving, bytes) {
				r.log.Warn("snapshot transfer stalled, closing Raft connections", "seconds", snapshotStallTimeout.Seconds(), "bytes", bytes)
				r.conns.closeAll()
			}
			if bytes := r.logs.AppendedBytes(); !running && (r.keepFrom.Load() > 0 || r.snapshotDue(bytes-snapshotAt+inherited)) {
				running, inherited = true, 0
				go func() {
					snapshotted <- r.snapshot(r.keepFrom.Swap(0))
				}()
				began = bytes
				r.replayCost.sum.Store(0)
			}
			if !running && r.replayCost.takeIfAbove(r.config.FlushAfter) {
				running = true
				go func() {
					r.fsm.Store().Flush()
					snapshotted <- false
				}()
			}
		case ok := <-snapshotted:
			running = false
			if ok {
				snapshotAt = began
			}
		}
	}
}

// applyProgress reports whether the state machine is in a batch, and a number that grows unless it hangs there.
func (r *Replica) applyProgress() (working bool, progress uint64) {
	started, finished := r.fsm.Progress()
	return started != finished, started + r.fsm.Store().Steps()
}

// stallWatch detects work without progress. It counts its checks instead of reading a clock, so that
// a suspended process does not look stalled.
type stallWatch struct {
	limit    time.Duration
	progress uint64        // at the last check
	still    time.Duration // time without progress
}

func (w *stallWatch) stalled(working bool, progress uint64) bool {
	if !working || progress != w.progress {
		w.progress, w.still = progress, 0
		return false
	}
	w.still += watchInterval
	return w.still >= w.limit
}
