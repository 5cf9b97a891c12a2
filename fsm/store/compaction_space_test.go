package store

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tightFS reports a fixed amount of free space, and counts the open files of compactions.
type tightFS struct {
	vfs.FS
	free atomic.Uint64
	open atomic.Int64
}

type tightFile struct {
	vfs.File
	open *atomic.Int64
}

func (t *tightFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := t.FS.Create(name, category)
	if err != nil || category != compactionWrites {
		return f, err
	}
	t.open.Add(1)
	return tightFile{f, &t.open}, nil
}

func (f tightFile) Close() error {
	f.open.Add(-1)
	return f.File.Close()
}

func (t *tightFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: t.free.Load(), TotalBytes: 1 << 40}, nil
}

func TestCompactionWaitsUntilItFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &tightFS{FS: vfs.NewMem()}
		disk.free.Store(1 << 20)
		f := openStore(t, disk)
		f.sendBacklog(1, backlogMessages, backlogBytes)
		f.deleteEach(backlogMessages, 2)
		before := f.Stats().DiskBytes
		deletionsLeft := func() (count uint64) {
			for range 3 {
				ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
				f.Reclaim(ctx, Space{Free: 1 << 30, Low: true}) // the space of a moment ago
				cancel()
				time.Sleep(3 * time.Second)
			}
			synctest.Wait()
			levels, err := f.current().db.SSTables()
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range slices.Concat(levels...) {
				count += file.TableStats.NumDeletions
			}
			return count
		}
		if deletionsLeft() == 0 {
			t.Error("a compaction has written 6 MiB to a disk with 1 MiB")
		}
		if now := f.Stats().DiskBytes; now > before+1<<19 {
			t.Errorf("abandoned compactions have left %d bytes", now-before)
		}
		disk.free.Store(1 << 30)
		if left, now := deletionsLeft(), f.Stats().DiskBytes; now > before*6/10 {
			t.Errorf("with enough space, %d deletions and %d of %d bytes are left", left, now, before)
		}
		if open := disk.open.Load(); open != 0 {
			t.Errorf("%d open files keep their space", open)
		}
	})
}

// Pebble stops all writes at 64 overlapping files that it has not compacted.
func TestPostponedCompactionsStopNoFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := openStore(t, &tightFS{FS: vfs.NewMem()})
		for index := range uint64(100) {
			f.apply(index+1, "a", "first", "z", "last")
			if err := f.flush(f.current()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
