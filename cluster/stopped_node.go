package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// StoppedNode is the data directory of a node that does not run. After the loss of a majority, it can
// be all that is left of a cluster.
type StoppedNode struct {
	Dir      string
	Name     string
	LogStore string
	Standby  bool
	Before   uint64       // Backup drops this entry of the log and all later ones; 0: none
	Memory   memory.Limit // memory limit of this process; 0: none

	replica.Replayed      // after Backup
	NeverCaughtUp    bool // after Backup: this standby has only entries from before it joined

	id string
}

// errEmptyStandby means that nothing can be restored from a standby.
var errEmptyStandby = errors.New("this standby never caught up, and has no data of the cluster: restore a backup or the data directory of a voter")

// CutError means that a node has no entry StoppedNode.Before that can be dropped.
type CutError = replica.CutError

// ReadStoppedNode reads which node a data directory belongs to.
func ReadStoppedNode(dir string) (*StoppedNode, error) {
	d, ok, err := readDirectory(dir)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, fmt.Errorf("%s is not the data directory of a node, because it has no %s: give the path of a backup or of a data directory", dir, directoryFile)
	}
	return &StoppedNode{Name: d.Name, LogStore: d.LogStore, Dir: dir, Standby: d.Standby, id: d.ID}, nil
}

// Owns reports whether a path is the directory of the node, or is in its log or state. The path need not exist.
func (s *StoppedNode) Owns(path string) bool {
	if sameFile(path, s.Dir) {
		return true
	}
	path, err := filepath.Abs(path)
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if sameFile(path, filepath.Join(s.Dir, logDir)) || sameFile(path, filepath.Join(s.Dir, stateDir)) {
			return true
		}
	}
	return false
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// Backup returns a backup of the node after the entries of its log, also those that may never have
// been confirmed. It works on a copy in the directory work. version is that of this program.
func (s *StoppedNode) Backup(work, version string, log hclog.Logger) (backup io.ReadCloser, err error) {
	var broken failure
	defer broken.recover(&err)
	r, err := replica.OpenReplay(filepath.Join(s.Dir, logDir), filepath.Join(s.Dir, stateDir), s.LogStore, work, s.Before, s.Memory, log, broken.fatal)
	if err != nil {
		return nil, withUpgradeSteps(fmt.Errorf("read the stopped node in %s: %w", s.Dir, err), oldEntriesSteps, s.Dir)
	}
	s.Replayed = r.Replayed
	if s.Standby && r.FSM.Keys() == nil {
		return nil, errors.Join(errEmptyStandby, r.Close())
	}
	if r.FSM.Keys() == nil {
		return nil, errors.Join(fmt.Errorf("no data is left in %s: restore a backup or another node", s.Dir), r.Close())
	}
	s.NeverCaughtUp = s.Standby && !slices.ContainsFunc(r.FSM.Members(), func(m *fsmpb.Member) bool { return m.Id == s.id })
	b, err := r.FSM.Backup(version, r.FSM.Now())
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return &replayedBackup{b, r}, nil
}

// replayedBackup is a backup of a replay, which it closes.
type replayedBackup struct {
	store.Backup
	replay *replica.Replay
}

// Close implements io.Closer.
func (b *replayedBackup) Close() error { return errors.Join(b.Backup.Close(), b.replay.Close()) }
