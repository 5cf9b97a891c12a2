package store

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A deletion frees disk space when Pebble has flushed it and merged it with the file that has the record. Pebble does both only
// when new writes push it, and deletions are too small for that. Reclaim does it for a store with few writes.

const (
	// Deleted records justify a flush if they may take minFlushGarbage bytes and one part in flushShare of the state.
	minFlushGarbage = 8 << 20
	flushShare      = 16
	// A merge must free one part in mergeShare of what it reads.
	mergeShare = 4
	// minMergeBytes is the size below which files are not worth a merge.
	minMergeBytes = 1 << 20
	// maxMerges limits one call of Reclaim, because new deletions can arrive all the time.
	maxMerges = 64
)

// deletions counts what Pebble has received since Reclaim last flushed it.
type deletions struct {
	records [128]atomic.Uint64 // by table
	ranges  atomic.Bool

	replaced [len(replacedTables)]replacements // a flush does not reset them
}

func (d *deletions) count(table byte, records int) {
	if records > 0 {
		d.records[table%128].Add(uint64(records))
	}
}

// garbage returns the bytes of all files, and how many of them the deletions may free. It assumes that each table has lost records
// of the file in which they are largest.
func (d *deletions) garbage(files []pebble.SSTableInfo) (state, garbage uint64) {
	var tables [len(d.records)]struct{ size, record uint64 }
	for _, f := range files {
		t := &tables[f.Smallest.UserKey[0]%128]
		t.size += f.Size
		if stored := f.TableStats.NumEntries - f.TableStats.NumDeletions; stored > 0 {
			t.record = max(t.record, f.Size/stored)
		}
	}
	for i, t := range tables {
		state += t.size
		garbage += min(t.size, d.records[i].Load()*t.record)
	}
	if d.ranges.Load() {
		return state, state
	}
	return state, garbage
}

func (d *deletions) reset() {
	for i := range d.records {
		d.records[i].Store(0)
	}
	d.ranges.Store(false)
}

// Space describes the disk for Reclaim.
type Space struct {
	Free uint64 // bytes
	Low  bool   // every byte counts
}

// Reclaim frees the disk space of deleted records until ctx ends. Call it every few seconds from one goroutine, because Pebble
// needs a moment to find out what a flush has deleted. Unless the space is low, it only does work that frees much, and almost none
// while writes keep Pebble flushing.
func (s *Store) Reclaim(ctx context.Context, space Space) {
	g, ok := s.tryAcquire()
	if !ok {
		return
	}
	defer g.release()
	busy := g.db.Metrics().Flush.Count != g.flushesSeen
	defer func() { g.flushesSeen = g.db.Metrics().Flush.Count }()
	if g.quiet++; busy {
		g.quiet = 0
	}
	var err error
	if !busy || space.Low {
		err = s.reclaim(ctx, g, space)
	}
	if err == nil || errors.Is(err, errNoRoomToCompact) {
		err = sinkTop(ctx, g.db, g.quiet, space)
	}
	if err != nil && ctx.Err() == nil {
		_ = s.o.fail(wrap("free the space of deleted records", err)) // fail reports the error to Fatal
	}
}

func (s *Store) reclaim(ctx context.Context, g *generation, space Space) error {
	if err := s.flushDeletions(g, space); err != nil {
		return err
	}
	for left := maxMerges; left > 0 && ctx.Err() == nil; left-- {
		levels, err := g.db.SSTables()
		if err != nil {
			return err
		}
		m, ok := bestMerge(levels, space)
		if !ok {
			break
		}
		if err := g.db.Compact(ctx, m.first, after(m.last), false); err != nil {
			return err
		}
	}
	return mergeReplaced(ctx, g, space)
}

// flushDeletions flushes the state if that can free enough space.
func (s *Store) flushDeletions(g *generation, space Space) error {
	if err := g.buffer.pass(g.db, nil); err != nil {
		return err
	}
	levels, err := g.db.SSTables()
	if err != nil {
		return err
	}
	state, garbage := g.buffer.deleted.garbage(slices.Concat(levels...))
	if garbage == 0 || !space.Low && garbage < max(minFlushGarbage, state/flushShare) {
		return nil
	}
	g.buffer.deleted.reset()
	return s.flush(g)
}

// merge is a compaction of the keys of one file with deletions.
type merge struct {
	first, last []byte
	read        uint64 // bytes of all files with these keys
	freed       uint64 // Pebble's estimate
}

func (m merge) yield() float64 { return float64(m.freed) / float64(m.read) }

// pays reports whether a merge is worth its work. A merge keeps its input until it ends, so its output must fit into half of the
// free space. The estimate assumes records of equal size, so a low disk does not rely on it.
func (m merge) pays(space Space) bool {
	return m.read >= minMergeBytes && m.read-m.freed <= space.Free/2 && (space.Low || m.freed >= m.read/mergeShare)
}

// bestMerge returns the merge that frees the most for its work.
func bestMerge(levels [][]pebble.SSTableInfo, space Space) (merge, bool) {
	var merges []merge
	all := slices.Concat(levels...)
	for _, f := range all[:len(all)-len(levels[len(levels)-1])] { // Pebble cleans the last level by itself
		if f.TableStats.NumDeletions == 0 {
			continue
		}
		m := merge{first: f.Smallest.UserKey, last: f.Largest.UserKey, read: overlapBytes(&f, all)}
		m.freed = min(m.read, f.TableStats.PointDeletionsBytesEstimate+f.TableStats.RangeDeletionsBytesEstimate)
		if m.pays(space) {
			merges = append(merges, m)
		}
	}
	if len(merges) == 0 {
		return merge{}, false
	}
	return slices.MaxFunc(merges, func(a, b merge) int { return cmp.Compare(a.yield(), b.yield()) }), true
}

// RemoveUnfinished deletes the snapshots that the last process was receiving or sending, as Open does. They can be what fills
// the disk. It returns an error if the store is open.
func RemoveUnfinished(dir string) error {
	found, err := listLayout(vfs.Default, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || len(found.temporary) == 0 {
		return err
	}
	lock, err := vfs.Default.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return wrap("lock state directory", err)
	}
	for _, name := range found.temporary {
		err = errors.Join(err, vfs.Default.RemoveAll(filepath.Join(dir, name)))
	}
	return errors.Join(err, lock.Close())
}
