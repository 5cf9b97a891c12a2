package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/fastqueue/fastqueue/cluster/archive"
	"github.com/fastqueue/fastqueue/cluster/internal/pressure"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
)

// Schedule says where and when a node stores backups. All nodes can have the same schedule: in
// a shared archive, the first one to start stores the backup.
type Schedule struct {
	To    archive.Archive // nil: none
	Every time.Duration
	Keep  int // number of backups; older ones of this cluster are deleted
	Daily int // number of days whose first backup is also kept

	Recipients []age.Recipient // none: backups are not encrypted
}

const (
	// scheduleInterval is the longest time between two looks at the clock.
	scheduleInterval = time.Minute
	// leaderBackupDelay is how much later than planned the leader starts, so that a follower does
	// the work. Followers start within half of it.
	leaderBackupDelay = 10 * time.Minute
	// slowBackup is the time after which the log says that a backup has not finished.
	slowBackup = time.Hour
)

// KeepSchedule stores a backup for each planned time until ctx ends.
func (w *Writer) KeepSchedule(ctx context.Context, r *replica.Replica) {
	s := w.Schedule
	leaderDelay := min(leaderBackupDelay, s.Every/10)
	delay := rand.N(leaderDelay/2 + 1)
	ticker := time.NewTicker(min(scheduleInterval, s.Every/100+time.Millisecond))
	defer ticker.Stop()
	var reported time.Time // planned time of the last backup whose failure is in the log
	for {
		planned := w.Wall().Truncate(s.Every)
		wait := delay
		if r.Leads() {
			wait = leaderDelay
		}
		if w.last.Load() < planned.UnixMilli() && w.Wall().Sub(planned) >= wait && w.IsFollowing() {
			err := w.storeBackup(ctx, r.FSM(), planned)
			if err != nil && ctx.Err() == nil && !reported.Equal(planned) {
				w.Log.Error("no scheduled backup; trying again every minute", "planned", planned.UTC(), "error", err)
				reported = planned
			}
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// LastPlannedMs returns the planned time of the newest scheduled backup, in milliseconds since
// 1970, or 0.
func (w *Writer) LastPlannedMs() int64 { return w.last.Load() }

// storeBackup stores the backup for a planned time, unless another node has done it, and deletes old
// ones.
func (w *Writer) storeBackup(ctx context.Context, f *fsm.FSM, planned time.Time) error {
	s := w.Schedule
	// Nothing can interrupt a call to a file system that hangs.
	slow := time.AfterFunc(min(s.Every, slowBackup), func() {
		w.Log.Warn("a scheduled backup is still running, and the next one waits for it; check --backup-to", "planned", planned.UTC())
	})
	defer slow.Stop()
	stored, err := archive.List(ctx, s.To)
	if err != nil {
		return err
	}
	// Backups from a clock that was ahead do not count, or they would displace the current ones.
	stored = slices.DeleteFunc(stored, func(b archive.Backup) bool { return b.ClusterID != w.ClusterID() || b.Planned.After(planned) })
	if len(stored) == 0 || !stored[len(stored)-1].Planned.Equal(planned) {
		b, err := w.writeBackup(ctx, f, planned)
		if err != nil {
			return err
		}
		w.Log.Info("stored a backup", "planned", planned.UTC(), "size", pressure.FormatBytes(uint64(b.Size)), "name", b.Name)
		stored = append(stored, b)
	}
	w.last.Store(planned.UnixMilli())
	for _, old := range withoutDaily(surplus(stored, s.Keep), stored, s.Daily) {
		if err := s.To.Remove(ctx, old.Name); err != nil {
			return fmt.Errorf("delete old backup: %w", err)
		}
	}
	return nil
}

// surplus returns the backups before the last keep planned times. While the nodes differ in their version or in their
// recipients, one time can have several backups.
func surplus(stored []archive.Backup, keep int) []archive.Backup {
	for ; keep > 0 && len(stored) > 0; keep-- {
		newest := stored[len(stored)-1].Planned
		stored = stored[:slices.IndexFunc(stored, func(b archive.Backup) bool { return b.Planned.Equal(newest) })]
	}
	return stored
}

// withoutDaily returns the old backups that are not the first of one of the last days in stored. Days are those of UTC, and count only
// if they have a backup.
func withoutDaily(old, stored []archive.Backup, days int) []archive.Backup {
	const day = 24 * time.Hour
	var firsts []time.Time
	for i, b := range stored {
		if i == 0 || !b.Planned.Truncate(day).Equal(stored[i-1].Planned.Truncate(day)) {
			firsts = append(firsts, b.Planned)
		}
	}
	kept := firsts[max(0, len(firsts)-days):]
	return slices.DeleteFunc(slices.Clone(old), func(b archive.Backup) bool { return slices.ContainsFunc(kept, b.Planned.Equal) })
}

func (w *Writer) writeBackup(ctx context.Context, f *fsm.FSM, planned time.Time) (b archive.Backup, err error) {
	s := w.Schedule
	current, err := w.currentBackup(ctx, f)
	if err != nil {
		return b, err
	}
	defer func() { err = errors.Join(err, current.Close()) }()
	content, size, err := archive.Encrypt(current, current.Size, s.Recipients)
	if err != nil {
		return b, err
	}
	if err := w.checkArchiveSpace(size); err != nil {
		return b, err
	}
	b = archive.NewBackup(w.ClusterID(), planned, len(s.Recipients) > 0, size)
	return b, s.To.Write(ctx, b, content)
}

// currentBackup returns a backup with every write that was confirmed before the call. This node can lag far behind them.
func (w *Writer) currentBackup(ctx context.Context, f *fsm.FSM) (Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, scheduleInterval)
	defer cancel()
	index, err := w.ConfirmedIndex(ctx)
	if err != nil {
		return Stream{}, err
	}
	return w.Begin(ctx, f, index)
}

// checkArchiveSpace returns an error if a backup could fill the disk of a local archive, which can
// also be the disk of the node.
func (w *Writer) checkArchiveSpace(size int64) error {
	dir, ok := w.Schedule.To.(archive.Directory)
	if !ok {
		return nil
	}
	free, reserve, err := w.Disk(string(dir))
	if err != nil {
		return err
	}
	if need := uint64(size) + reserve; free < need {
		return fmt.Errorf("%s has %s free, and the backup needs %s with the reserve: free some space, or lower --backup-keep", dir, pressure.FormatBytes(free), pressure.FormatBytes(need))
	}
	return nil
}
