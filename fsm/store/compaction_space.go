package store

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fastqueue/fastqueue/fsm/watchdog"
)

const (
	compactionWrites vfs.DiskWriteCategory = "pebble-compaction"
	// compactionPause follows an abandoned compaction, because Pebble may repeat it at once.
	compactionPause = time.Second
)

var errNoRoomToCompact = errors.New("a compaction needs more than half of the free disk space")

// compactionSpace is a file system on which compactions can take only half of the free space.
//
// A compaction keeps its input until it ends, so it can fill a disk that has room for all data. The
// Raft log and flushes cannot wait for space, but a compaction can: Pebble deletes its output, and
// tries again later. What a read returns never depends on this.
type compactionSpace struct {
	vfs.FS
	written   atomic.Uint64 // bytes since a compaction last ended
	abandoned atomic.Bool
}

// Create implements vfs.FS.
func (c *compactionSpace) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	if err != nil || category != compactionWrites {
		return f, err
	}
	if c.abandoned.Swap(false) {
		over := make(chan struct{})
		defer watchdog.Watch(compactionPause, func() { close(over) })()
		<-over
	}
	return &compactionFile{f, c, c.PathDir(name)}, nil
}

// Unwrap implements vfs.FS.
func (c *compactionSpace) Unwrap() vfs.FS { return c.FS }

func (c *compactionSpace) ended(info pebble.CompactionInfo) {
	c.written.Store(0)
	c.abandoned.Store(errors.Is(info.Err, errNoRoomToCompact))
}

type compactionFile struct {
	vfs.File
	space *compactionSpace
	dir   string
}

func (f *compactionFile) Write(p []byte) (int, error) {
	written := f.space.written.Add(uint64(len(p)))
	if disk, err := f.space.GetDiskUsage(f.dir); err == nil && written > disk.AvailBytes {
		// Pebble deletes the file but may leave it open, which would keep its space.
		_ = f.File.Close() // nobody needs its content
		f.File = vfs.NewMemFile(nil)
		return 0, errNoRoomToCompact
	}
	return f.File.Write(p)
}
