package backup

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// catchUpPause is the time between two looks at the applied entries.
const catchUpPause = 10 * time.Millisecond

// Codes of the errors of Writer.Begin.
const (
	CodeRunning = "busy.backup"
	CodeDamaged = "busy.damaged"
)

// Stream is a backup: the state of a node, without the secrets of its cluster. Close it, because a
// node writes only one at a time.
type Stream struct {
	io.ReadCloser
	Size int64 // bytes
}

// Writer writes the backups of a node, on request and on a schedule.
type Writer struct {
	Schedule Schedule
	Version  string // of the program; each backup records it
	Log      hclog.Logger

	Wall           func() time.Time // returns the time of this machine's clock
	ClusterID      func() string
	IsFollowing    func() bool                           // reports whether the node keeps up with a leader
	ConfirmedIndex func(context.Context) (uint64, error) // returns a log index that covers all confirmed writes

	// Disk returns the bytes that are free on the disk of a directory, and those that should stay free.
	Disk func(dir string) (free, reserve uint64, err error)

	running sync.Mutex   // held by the only backup
	last    atomic.Int64 // see LastPlannedMs
}

// Begin returns a backup of the state when it has the log entry at index.
func (w *Writer) Begin(ctx context.Context, f *fsm.FSM, index uint64) (Stream, error) {
	if !w.running.TryLock() {
		return Stream{}, &errcode.Error{Code: CodeRunning, RetryAfter: time.Minute}
	}
	b, err := w.snapshotAt(ctx, f, index)
	if err != nil {
		w.running.Unlock()
		if f.Store().Damage() != nil {
			err = &errcode.Error{Code: CodeDamaged, Cause: err}
		}
		return Stream{}, err
	}
	return Stream{ReadCloser: &runningBackup{b, sync.OnceFunc(w.running.Unlock)}, Size: b.Size()}, nil
}

// runningBackup lets the next backup begin when it is closed.
type runningBackup struct {
	store.Backup
	end func()
}

func (b *runningBackup) Close() error {
	defer b.end()
	return b.Backup.Close()
}

func (w *Writer) snapshotAt(ctx context.Context, f *fsm.FSM, index uint64) (store.Backup, error) {
	for f.Applied() < index {
		select {
		case <-time.After(catchUpPause):
		case <-ctx.Done():
			return store.Backup{}, &errcode.Error{Code: replica.CodeTimeout, Cause: errors.New("this node has not caught up with the leader")}
		}
	}
	return f.Backup(w.Version, w.Wall().UnixMilli())
}
