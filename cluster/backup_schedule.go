package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BackupSchedule says where and when a node stores backups. All nodes can have the same schedule: in
// a shared archive, the first one to start stores the backup.
type BackupSchedule struct {
	To    archive.Archive // nil: none
	Every time.Duration
	Keep  int // number of backups; older ones are deleted
}

const (
	// scheduleInterval is the longest time between two looks at the clock.
	scheduleInterval = time.Minute
	// leaderBackupDelay is how much later than planned the leader starts, so that a follower does
	// the work. Followers start within half of it.
	leaderBackupDelay = 10 * time.Minute
)

// keepSchedule stores a backup for each planned time until ctx ends.
func (n *Node) keepSchedule(ctx context.Context) {
	defer n.ended.Done()
	s := n.config.Backups
	leaderDelay := min(leaderBackupDelay, s.Every/10)
	delay := rand.N(leaderDelay/2 + 1)
	ticker := time.NewTicker(min(scheduleInterval, s.Every/100+time.Millisecond))
	defer ticker.Stop()
	for failed := false; ; {
		planned := n.config.Wall().Truncate(s.Every)
		wait := delay
		if n.replica.Load().Leads() {
			wait = leaderDelay
		}
		if n.lastBackup.Load() < planned.UnixMilli() && n.config.Wall().Sub(planned) >= wait && len(n.Ready()) == 0 {
			err := n.storeBackup(ctx, planned)
			if err != nil && ctx.Err() == nil && !failed {
				n.log.Error("no scheduled backup; trying again every minute", "planned", planned.UTC(), "error", err)
			}
			failed = err != nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// storeBackup stores the backup for a planned time, unless another node has done it, and deletes old
// ones.
func (n *Node) storeBackup(ctx context.Context, planned time.Time) error {
	s := n.config.Backups
	stored, err := s.To.List(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(stored, planned.Equal) {
		b, err := n.currentBackup(ctx)
		if err != nil {
			return err
		}
		err = n.checkArchiveSpace(b.Size)
		if err == nil {
			err = s.To.Write(ctx, planned, b, b.Size)
		}
		if err := errors.Join(err, b.Close()); err != nil {
			return err
		}
		n.log.Info("stored a backup", "planned", planned.UTC(), "size", formatBytes(uint64(b.Size)))
		stored = append(stored, planned)
	}
	n.lastBackup.Store(planned.UnixMilli())
	for _, old := range stored[:max(0, len(stored)-s.Keep)] {
		if err := s.To.Remove(ctx, old); err != nil {
			return fmt.Errorf("delete old backup: %w", err)
		}
	}
	return nil
}

// currentBackup returns a backup with every write that was confirmed before the call. This node can lag far behind them.
func (n *Node) currentBackup(ctx context.Context) (Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, scheduleInterval)
	defer cancel()
	r := n.replica.Load()
	term, leader := r.Term(), r.Leader()
	// After any read, the leader has applied all confirmed writes.
	if _, err := n.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetKeys{GetKeys: &fsmpb.GetKeys{}}}); err != nil {
		return Backup{}, err
	}
	status := n.status(r)
	if leader != n.directory.ID {
		status = n.poll(ctx, leader)
	}
	if status.GetLeaderId() != leader || status.GetTerm() != term {
		return Backup{}, errors.New("the leader has changed or does not respond")
	}
	return n.Backup(ctx, status.GetAppliedIndex())
}

// checkArchiveSpace returns an error if a backup could fill the disk of a local archive, which can
// also be the disk of the node.
func (n *Node) checkArchiveSpace(size int64) error {
	dir, ok := n.config.Backups.To.(archive.Directory)
	if !ok {
		return nil
	}
	free, total, err := n.config.Disk(string(dir))
	if err != nil {
		return err
	}
	if need := uint64(size) + n.config.DiskReserve.of(total); free < need {
		return fmt.Errorf("%s has %s free, and the backup needs %s with the reserve: free some space, or lower --backup-keep", dir, formatBytes(free), formatBytes(need))
	}
	return nil
}
