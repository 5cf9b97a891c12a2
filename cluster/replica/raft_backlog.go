// Section 3.5 of the Raft thesis applies committed entries in order. raft v1.8.0 first reads up to 128 batches of them, of any size.

package replica

import (
	"sync"

	"github.com/hashicorp/raft"
)

// maxBacklogBytes limits the log entries that wait in memory for the state machine.
const maxBacklogBytes = 128 << 20

// applyBacklog makes Raft wait before it reads more committed entries than fit into memory. A node
// that restarts with 300 MB of log after its last flush would otherwise read all of it at once.
//
// Raft reads several entries before it passes them on. So a read waits only while the state machine
// applies a batch, and never for an entry that the state machine does not have yet.
type applyBacklog struct {
	limit int
	// window returns the last entry that Raft has passed to the state machine, and the last committed one.
	window func() (passed, committed uint64)

	mu       sync.Mutex
	finished sync.Cond   // signals the end of a batch
	entries  []entrySize // entries that are read and not applied, in order
	bytes    int         // total size of the entries
	applying bool
}

func newApplyBacklog(limit int, window func() (passed, committed uint64)) *applyBacklog {
	b := &applyBacklog{limit: limit, window: window}
	b.finished.L = &b.mu
	return b
}

// add counts an entry that Raft has read, if it is the next one for the state machine. Other reads are for followers.
func (b *applyBacklog) add(entry *raft.Log) {
	passed, committed := b.window()
	if entry.Index <= passed || entry.Index > committed {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := len(b.entries); n > 0 {
		passed = max(passed, b.entries[n-1].index)
	}
	if entry.Index != passed+1 {
		return
	}
	b.entries = append(b.entries, entrySize{entry.Index, uint64(len(entry.Data))})
	b.bytes += len(entry.Data)
	for b.bytes > b.limit && b.applying {
		b.finished.Wait()
	}
}

func (b *applyBacklog) beginBatch() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.applying = true
}

// endBatch frees the entries up to last.
func (b *applyBacklog) endBatch(last uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.entries) > 0 && b.entries[0].index <= last {
		b.bytes -= int(b.entries[0].bytes)
		b.entries = b.entries[1:]
	}
	b.applying = false
	b.finished.Broadcast()
}

// backlogLog is the log that Raft reads.
type backlogLog struct {
	*leaderLog
	backlog *applyBacklog
}

// GetLog implements raft.LogStore.
func (l backlogLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.leaderLog.GetLog(index, entry)
	if err == nil {
		l.backlog.add(entry)
	}
	return err
}

// backlogFSM is the state machine that Raft calls.
type backlogFSM struct {
	raft.BatchingFSM
	backlog *applyBacklog
}

// ApplyBatch implements raft.BatchingFSM.
func (f backlogFSM) ApplyBatch(entries []*raft.Log) []any {
	f.backlog.beginBatch()
	defer f.backlog.endBatch(entries[len(entries)-1].Index)
	return f.BatchingFSM.ApplyBatch(entries)
}
