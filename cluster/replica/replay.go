package replica

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Replay is the state of a stopped node after the entries of its log. Some of them may never have
// been committed.
type Replay struct {
	FSM *fsm.FSM
	Replayed

	before uint64 // the first entry to drop; 0: none
	memory memory.Limit
	lock   io.Closer // keeps the node from starting; nil for a copy without the lock file
}

// Replayed says which entries a replay has used.
type Replayed struct {
	First   uint64     // the first entry that the stored state did not have
	Last    store.Mark // the last entry that the state has now
	Dropped uint64     // number of entries after Last

	ShortEnd logstore.ShortEnd
}

// CutError means that a replay cannot end before an entry.
type CutError struct {
	entry        uint64
	stored, last uint64 // the last entries of the state and of the log
}

// Error implements error.
func (e *CutError) Error() string {
	if e.entry <= e.stored {
		return fmt.Sprintf("the stored state of this node includes all entries up to %d, so entry %d cannot be dropped: "+
			"check the number, or use the directory of another node or a backup", e.stored, e.entry)
	}
	return fmt.Sprintf("the log of this node ends at entry %d, so it has no entry %d: check the number. If it is right, this node lags "+
		"and can lack confirmed writes: use the directory of a node that has reported the entry", max(e.stored, e.last), e.entry)
}

// OpenReplay applies the log of a stopped node to a copy of its state in work. It changes nothing in
// logDir and stateDir. Unless before is 0, it drops that entry and all later ones.
func OpenReplay(logDir, stateDir, logStore, work string, before uint64, limit memory.Limit, log hclog.Logger, fatal func(error)) (*Replay, error) {
	lock, err := logstore.LockForReading(logDir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	r := &Replay{before: before, lock: lock, memory: limit}
	if err := r.open(logDir, stateDir, logStore, work, log, fatal); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Replay) open(logDir, stateDir, logStore, work string, log hclog.Logger, fatal func(error)) error {
	logCopy, stateCopy := filepath.Join(work, "log"), filepath.Join(work, "state")
	if err := copyLog(logDir, logCopy); err != nil {
		return fmt.Errorf("copy the log: %w", err)
	}
	if err := store.Borrow(stateDir, stateCopy); err != nil {
		return fmt.Errorf("copy the state: %w", err)
	}
	var err error
	if r.ShortEnd, err = logstore.FindShortEnd(logCopy); err != nil {
		return fmt.Errorf("read the end of the log: %w", err)
	}
	logs, err := logstore.Open(logCopy, logstore.Kind(logStore), logstore.Options{Logger: log, Fatal: fatal})
	if err != nil {
		return err
	}
	defer logs.Close()
	if r.FSM, err = fsm.Open(stateCopy, fsm.Options{Logger: log, Fatal: fatal, Memory: r.memory}); err != nil {
		return err
	}
	if err := logstore.Reconcile(logs, applied(r.FSM.Position(), r.FSM.Store().Installed())); err != nil {
		last, lastErr := logs.LastIndex()
		stored := r.FSM.Position().Index
		if lastErr != nil || last >= stored {
			return err
		}
		text := fmt.Sprintf("the log ends at entry %d, so only the stored state at entry %d is left", last, stored)
		r.ShortEnd = logstore.ShortEnd{Text: text, CutOff: true}
	}
	return r.apply(logs)
}

// copyLog copies the files of a log except its lock.
func copyLog(from, to string) error {
	files, err := os.ReadDir(from)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, f := range files {
		if f.Name() == logstore.LockFile {
			continue
		}
		if err := store.CopyFile(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil {
			return err
		}
	}
	return nil
}

// apply applies the entries that the state does not have yet. Each one is a batch, so that an error names one entry.
func (r *Replay) apply(logs raft.LogStore) error {
	position := r.FSM.Position()
	r.Last = store.Mark{Index: position.Index, Term: position.Term}
	last, err := logs.LastIndex()
	if err != nil {
		return err
	}
	r.First = position.Index + 1
	if r.before != 0 {
		if r.before < r.First || r.before > last {
			return &CutError{entry: r.before, stored: position.Index, last: last}
		}
		r.Dropped, last = last-r.before+1, r.before-1
	}
	for i := r.First; i <= last; i++ {
		entry := &raft.Log{}
		if err := logs.GetLog(i, entry); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", i, err)
		}
		r.Last = store.Mark{Index: entry.Index, Term: entry.Term}
		if entry.Type == raft.LogCommand || entry.Type == raft.LogConfiguration {
			if _, err := r.FSM.TryBatch([]*raft.Log{entry}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close closes the copy. The caller deletes it.
func (r *Replay) Close() error {
	var err error
	if r.FSM != nil {
		err = r.FSM.Close()
	}
	if r.lock != nil {
		err = errors.Join(err, r.lock.Close())
	}
	return err
}

// CreateLog creates an empty log for a state whose last entry has this term.
func CreateLog(dir, logStore string, term uint64, fatal func(error)) error {
	logs, err := logstore.Open(dir, logstore.Kind(logStore), logstore.Options{Fatal: fatal})
	if err != nil {
		return err
	}
	return errors.Join(logs.SetUint64([]byte("CurrentTerm"), term), logs.Close())
}
