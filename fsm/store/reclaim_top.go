package store

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Flushed files wait in Pebble's top level until several can share a compaction. Pebble looks only
// at the lower levels to see what a deletion frees, so Reclaim has to look after the top level.

// overlapBytes returns the size of the files that have keys in the range of one file.
func overlapBytes(f *pebble.SSTableInfo, files []pebble.SSTableInfo) (size uint64) {
	for i := range files {
		other := &files[i]
		if bytes.Compare(other.Smallest.UserKey, f.Largest.UserKey) <= 0 && bytes.Compare(f.Smallest.UserKey, other.Largest.UserKey) <= 0 {
			size += other.Size
		}
	}
	return size
}

// after returns the lowest key above a key.
func after(key []byte) []byte { return append(bytes.Clone(key), 0) }

// longQuiet is the number of calls of Reclaim without a flush after which no file waits any longer.
const longQuiet = 20

// sinkTop compacts the files of the top level for which waiting does not pay: flushes are rare, the
// space is low, or little lies below them. A busy store takes only files that overlap no other, such
// as those of a backlog, which Pebble can usually move.
func sinkTop(ctx context.Context, db *pebble.DB, quiet int, space Space) error {
	tried := map[uint64]bool{}
	for len(tried) < maxMerges {
		levels, err := db.SSTables()
		if err != nil {
			return err
		}
		all := slices.Concat(levels...)
		i := slices.IndexFunc(levels[0], func(f pebble.SSTableInfo) bool {
			top, read := overlapBytes(&f, levels[0]), overlapBytes(&f, all)
			isDue := space.Low || quiet >= longQuiet || read == f.Size || quiet > 0 && top >= read/mergeShare
			return isDue && read >= minMergeBytes && !tried[uint64(f.FileNum)]
		})
		if i < 0 {
			break
		}
		f := levels[0][i]
		tried[uint64(f.FileNum)] = true
		err = db.Compact(ctx, f.Smallest.UserKey, after(f.Smallest.UserKey), false)
		if err != nil && !errors.Is(err, errNoRoomToCompact) { // another file may fit
			return err
		}
	}
	return nil
}
