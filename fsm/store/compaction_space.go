package store

import (
	"errors"
	"strings"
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
	running   atomic.Int32
	written   atomic.Int64 // bytes of the running compactions
	abandoned atomic.Bool
	urgent    atomic.Bool // Pebble has stopped all writes until a compaction ends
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
	return &compactionFile{File: f, space: c, dir: c.PathDir(name)}, nil
}

// Unwrap implements vfs.FS.
func (c *compactionSpace) Unwrap() vfs.FS { return c.FS }

// listen adds the events that c needs.
func (c *compactionSpace) listen(events *pebble.EventListener) {
	events.CompactionBegin = func(pebble.CompactionInfo) { c.running.Add(1) }
	events.CompactionEnd = c.ended
	events.WriteStallBegin = func(info pebble.WriteStallBeginInfo) { c.urgent.Store(strings.HasPrefix(info.Reason, "L0")) }
	events.WriteStallEnd = func() { c.urgent.Store(false) }
}

func (c *compactionSpace) ended(info pebble.CompactionInfo) {
	if errors.Is(info.Err, errNoRoomToCompact) {
		c.abandoned.Store(true)
	}
	if c.running.Add(-1) == 0 || info.Err != nil {
		c.written.Store(0)
	} else if info.Reason != "move" && info.Reason != "delete-only" {
		for _, table := range info.Output.Tables {
			c.written.Add(-min(c.written.Load(), int64(table.Size)))
		}
	}
}

// fits counts a write. A file system that reports no size has no limit.
func (c *compactionSpace) fits(dir string, bytes int) bool {
	written := c.written.Add(int64(bytes))
	disk, err := c.GetDiskUsage(dir)
	return err != nil || disk.TotalBytes == 0 || uint64(written) <= disk.AvailBytes || c.urgent.Load()
}

type compactionFile struct {
	vfs.File
	space     *compactionSpace
	dir       string
	abandoned bool
}

func (f *compactionFile) Write(p []byte) (int, error) {
	if !f.abandoned && !f.space.fits(f.dir, len(p)) {
		// Pebble deletes the file but may leave it open, which would keep its space.
		_ = f.File.Close() // nobody needs its content
		f.File, f.abandoned = vfs.NewMemFile(nil), true
	}
	if f.abandoned {
		return 0, errNoRoomToCompact
	}
	return f.File.Write(p)
}
