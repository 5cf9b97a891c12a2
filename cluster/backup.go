package cluster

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
	"github.com/fastqueue/fastqueue/fsm/store"
)

// catchUpPause is the time between two looks at the applied entries.
const catchUpPause = 10 * time.Millisecond

// Backup is a stream of the state of a node, without the secrets of its cluster. Close it, because a
// node writes only one at a time.
type Backup struct {
	io.ReadCloser
	Size int64 // bytes
}

// backupWriter writes the backups of a node, on request and on a schedule.
type backupWriter struct {
	config         *Config
	log            hclog.Logger
	clusterID      func() string
	notFollowing   func() []string
	confirmedIndex func(context.Context) (uint64, error)

	running sync.Mutex   // held by the only backup
	last    atomic.Int64 // planned time of the newest scheduled backup, in milliseconds since 1970
}

// Backup returns a backup of this node's state when the node has applied the entry at index.
func (n *Node) Backup(ctx context.Context, index uint64) (Backup, error) {
	f := n.FSM()
	if f == nil {
		return Backup{}, n.explain(replica.NotLeader(n.startupReason()))
	}
	return n.backups.begin(ctx, f, index)
}

func (w *backupWriter) begin(ctx context.Context, f *fsm.FSM, index uint64) (Backup, error) {
	if !w.running.TryLock() {
		return Backup{}, &fsm.Error{Code: CodeBackupRunning, RetryAfter: time.Minute}
	}
	b, err := w.snapshotAt(ctx, f, index)
	if err != nil {
		w.running.Unlock()
		if f.Store().Damage() != nil {
			err = &fsm.Error{Code: CodeDamaged, Cause: err}
		}
		return Backup{}, err
	}
	return Backup{ReadCloser: &runningBackup{b, sync.OnceFunc(w.running.Unlock)}, Size: b.Size()}, nil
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

func (w *backupWriter) snapshotAt(ctx context.Context, f *fsm.FSM, index uint64) (store.Backup, error) {
	for f.Applied() < index {
		select {
		case <-time.After(catchUpPause):
		case <-ctx.Done():
			return store.Backup{}, &fsm.Error{Code: CodeTimeout, Cause: errors.New("this node has not caught up with the leader")}
		}
	}
	return f.Backup(w.config.Version, w.config.Wall().UnixMilli())
}
