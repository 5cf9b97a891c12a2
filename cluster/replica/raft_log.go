// Section 10.2.1 of the Raft thesis (writing to the leader's disk in parallel), which raft v1.8.0 does not have.

package replica

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
)

// leaderLog lets the leader send entries to followers while it still writes them. Raft counts these
// entries as stored too early. So until the write has finished, leaderLog delays:
//
//   - applying the entries (writtenFSM)
//   - telling followers that the entries are committed (retryingTransport)
//   - writing a term or a vote
//   - the next entries
//
// The first entry of a term is written before StoreLogs returns, because only then may Raft commit
// the entries of earlier terms (figure 8 of the Raft paper).
type leaderLog struct {
	logstore.Store
	leads func() bool // reports whether this node leads
	wrote func()      // called after each parallel write
	sizes entrySizes
	times writeTimes

	mu      sync.Mutex
	changed *sync.Cond  // signals the end of a write; uses mu
	pending []*raft.Log // being written
	since   time.Time   // when that write began
	failed  error       // error of the last write; the process is about to end

	terms sync.Mutex // held while a term is written
	term  uint64     // last term that Raft has written since the start
}

func newLeaderLog(s logstore.Store, leads func() bool) *leaderLog {
	l := &leaderLog{Store: s, leads: leads, wrote: func() {}}
	l.changed = sync.NewCond(&l.mu)
	return l
}

// StoreLog implements raft.LogStore.
func (l *leaderLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (l *leaderLog) StoreLogs(logs []*raft.Log) error {
	if err := l.waitAll(); err != nil {
		return err
	}
	l.sizes.note(logs)
	if len(logs) == 0 || logs[0].Type == raft.LogNoop || !l.leads() {
		return l.append(logs)
	}
	l.mu.Lock()
	l.pending, l.since = logs, time.Now()
	l.mu.Unlock()
	go l.write(logs)
	return nil
}

func (l *leaderLog) append(logs []*raft.Log) error {
	defer l.times.add(time.Now())
	return l.Store.StoreLogs(logs)
}

func (l *leaderLog) write(logs []*raft.Log) {
	err := l.append(logs)
	defer l.wrote()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed = err; err == nil {
		l.pending = nil
	}
	l.changed.Broadcast()
}

// waitWritten waits until the entries up to index are on disk. It returns an error if they cannot
// be written.
func (l *leaderLog) waitWritten(index uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.failed == nil && l.missing(index) {
		l.changed.Wait()
	}
	if l.missing(index) {
		return l.failed
	}
	return nil
}

// missing reports whether an entry up to index is not on disk yet. The caller holds the lock.
func (l *leaderLog) missing(index uint64) bool {
	return len(l.pending) > 0 && l.pending[0].Index <= index
}

// waitAll waits until no write is in progress.
func (l *leaderLog) waitAll() error { return l.waitWritten(math.MaxUint64) }

// written returns an index up to which all entries are on disk.
func (l *leaderLog) written() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) > 0 {
		return l.pending[0].Index - 1
	}
	return math.MaxUint64
}

// hanging returns the first entry of a write that takes longer than slowWriteTimeout, or 0.
func (l *leaderLog) hanging() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) == 0 || time.Since(l.since) <= slowWriteTimeout {
		return 0
	}
	return l.pending[0].Index
}

// GetLog implements raft.LogStore. It also returns entries that are still being written.
func (l *leaderLog) GetLog(index uint64, log *raft.Log) error {
	l.mu.Lock()
	if l.missing(index) && index-l.pending[0].Index < uint64(len(l.pending)) {
		*log = *l.pending[index-l.pending[0].Index]
		l.mu.Unlock()
		return nil
	}
	l.mu.Unlock()
	return l.Store.GetLog(index, log)
}

// LastIndex implements raft.LogStore.
func (l *leaderLog) LastIndex() (uint64, error) {
	if err := l.waitAll(); err != nil {
		return 0, err
	}
	return l.Store.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (l *leaderLog) DeleteRange(from, to uint64) error {
	if err := l.waitWritten(to); err != nil {
		return err
	}
	return l.Store.DeleteRange(from, to)
}

// Set implements raft.StableStore.
func (l *leaderLog) Set(key, val []byte) error {
	if err := l.waitAll(); err != nil {
		return err
	}
	return l.Store.Set(key, val)
}

// SetUint64 implements raft.StableStore.
func (l *leaderLog) SetUint64(key []byte, val uint64) error {
	if err := l.waitAll(); err != nil {
		return err
	}
	if string(key) == "CurrentTerm" {
		return l.setTerm(key, val)
	}
	return l.Store.SetUint64(key, val)
}

// setTerm rejects an older term, which ends the process. A heartbeat during an election could
// otherwise bring back an old term (hashicorp/raft#695).
func (l *leaderLog) setTerm(key []byte, term uint64) error {
	l.terms.Lock()
	defer l.terms.Unlock()
	if term < l.term {
		return fmt.Errorf("the Raft term would go back from %d to %d; restart this node", l.term, term)
	}
	l.term = term
	return l.Store.SetUint64(key, term)
}

// Close implements io.Closer.
func (l *leaderLog) Close() error {
	failed := l.waitAll()
	return errors.Join(failed, l.Store.Close())
}

// writtenFSM applies only entries that are on this node's disk. It also measures the time, because
// package fsm reads no clock, and reports changes of the members.
type writtenFSM struct {
	*fsm.FSM
	log     *leaderLog
	seconds prometheus.Observer
	members func()
	cost    *replayCost
	reads   *readWaits
}

// ApplyBatch implements raft.BatchingFSM. Entries that cannot be written have no results, and the
// process is about to end.
func (f writtenFSM) ApplyBatch(logs []*raft.Log) []any {
	if err := f.log.waitWritten(logs[len(logs)-1].Index); err != nil {
		return make([]any, len(logs))
	}
	began := time.Now()
	f.reads.batch.Add(1)
	results := f.FSM.ApplyBatch(logs)
	f.reads.batch.Add(1)
	took := time.Since(began)
	f.seconds.Observe(took.Seconds())
	f.cost.add(logs[len(logs)-1].Index, took)
	if slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type == raft.LogConfiguration }) {
		f.members()
	}
	return results
}

var _ raft.BatchingFSM = writtenFSM{}
