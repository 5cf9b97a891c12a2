package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// A faster read does not count, so a busy node with a sound disk has no waits.
	minSlowRead = 10 * time.Millisecond
	// readWaitSeconds is how long a slow read counts.
	readWaitSeconds = 10
)

// readWaits adds up the slow reads of the state that begin and end within one batch of entries.
// Such a read has most likely delayed the batch, and with it all writes. The reads of a backup or a
// search outlast the batches of a node that keeps up.
type readWaits struct {
	batch atomic.Uint64 // rises at the start and the end of each batch, so it is odd during one

	mu      sync.Mutex
	seconds [readWaitSeconds]secondOfWaits
	lastEnd time.Time // concurrent reads count only once
}

type secondOfWaits struct {
	second int64 // Unix time
	waited time.Duration
}

func (w *readWaits) add(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	end := time.Now()
	now := end.Unix()
	took, w.lastEnd = min(took, end.Sub(w.lastEnd)), end
	s := &w.seconds[now%readWaitSeconds]
	if s.second != now {
		*s = secondOfWaits{second: now}
	}
	s.waited += took
}

// ReadWaitPercent returns the share of the last ten seconds in which applying entries has waited
// for slow reads.
func (r *Replica) ReadWaitPercent() uint32 {
	w, now := &r.readWaits, time.Now().Unix()
	w.mu.Lock()
	defer w.mu.Unlock()
	var waited time.Duration
	for _, s := range w.seconds {
		if age := now - s.second; age >= 0 && age < readWaitSeconds {
			waited += s.waited
		}
	}
	return uint32(min(100, 100*waited/(readWaitSeconds*time.Second)))
}

// timedFS reports the reads of the state's tables to readWaits.
type timedFS struct {
	vfs.FS
	waits *readWaits
}

// Open implements vfs.FS.
func (t timedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := t.FS.Open(name, options...)
	if err != nil {
		return nil, err
	}
	return timedFile{f, t.waits}, nil
}

// Unwrap implements vfs.FS.
func (t timedFS) Unwrap() vfs.FS { return t.FS }

type timedFile struct {
	vfs.File
	waits *readWaits
}

// ReadAt implements io.ReaderAt.
func (f timedFile) ReadAt(p []byte, offset int64) (int, error) {
	batch, began := f.waits.batch.Load(), time.Now()
	n, err := f.File.ReadAt(p, offset)
	if took := time.Since(began); took >= minSlowRead && batch%2 == 1 && batch == f.waits.batch.Load() {
		f.waits.add(took)
	}
	return n, err
}
