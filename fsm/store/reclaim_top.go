package store

import (
	"bytes"
	"context"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Flushed files wait in Pebble's top level until several can share a compaction. Pebble looks only
// at the lower levels to see what a deletion frees, so Reclaim has to look after the top level.

func overlap(a, b *pebble.SSTableInfo) bool {
	return bytes.Compare(a.Smallest.UserKey, b.Largest.UserKey) <= 0 && bytes.Compare(b.Smallest.UserKey, a.Largest.UserKey) <= 0
}

// after returns the lowest key above a key.
func after(key []byte) []byte { return append(bytes.Clone(key), 0) }

// sinkLoneFiles moves the large files that overlap no other, such as those of a backlog, out of the
// top level. That writes nothing, and a purge can then drop them without needing free space.
func sinkLoneFiles(ctx context.Context, db *pebble.DB) error {
	levels, err := db.SSTables()
	if err != nil {
		return err
	}
	all := slices.Concat(levels...)
	for _, f := range levels[0] {
		touches := func(other pebble.SSTableInfo) bool { return other.FileNum != f.FileNum && overlap(&f, &other) }
		if err == nil && f.Size >= minMergeBytes && !slices.ContainsFunc(all, touches) {
			err = db.Compact(ctx, f.Smallest.UserKey, after(f.Smallest.UserKey), false)
		}
	}
	return err
}

// estimateTop adds to the statistics of the top level what its deletions free in that level.
func estimateTop(db *pebble.DB, top []pebble.SSTableInfo) error {
	for i := range top {
		f := &top[i]
		var size, records uint64
		for _, older := range top {
			if older.LargestSeqNum < f.LargestSeqNum && overlap(f, &older) {
				size, records = size+older.Size, records+older.TableStats.NumEntries
			}
		}
		if f.TableStats.NumDeletions == 0 || size < minMergeBytes {
			continue
		}
		near, err := db.SSTables(pebble.WithProperties(), pebble.WithKeyRangeFilter(f.Smallest.UserKey, after(f.Smallest.UserKey)))
		if err != nil {
			return err
		}
		deletesRanges := func(t pebble.SSTableInfo) bool { return t.FileNum == f.FileNum && t.Properties.NumRangeDeletions > 0 }
		if f.TableStats.NumDeletions < records && !slices.ContainsFunc(near[0], deletesRanges) {
			size = size * f.TableStats.NumDeletions / records
		}
		f.TableStats.PointDeletionsBytesEstimate = max(f.TableStats.PointDeletionsBytesEstimate, size)
	}
	return nil
}
