package store

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The messages and their deletions are both in the top level before Reclaim runs.
func TestReclaimFreesTheTopLevel(t *testing.T) {
	purge := func(b *Batch) { b.DeleteRange(Messages(1)) }
	amongNewOnes := func(b *Batch) {
		for number := range uint64(backlogMessages) {
			b.Delete(MessageKey(1, number))
		}
		for number := range uint64(10 * backlogMessages) {
			b.Add(MessageKey(4, number), []byte("small"))
		}
	}
	for name, remove := range map[string]func(*Batch){"a purge": purge, "single deletions": amongNewOnes} {
		for _, space := range []Space{{Free: 1 << 40}, {Free: 1 << 20, Low: true}} {
			synctest.Test(t, func(t *testing.T) {
				f := openStore(t, vfs.NewMem(), singleRecords)
				f.sendBacklog(1, backlogMessages, backlogBytes)
				f.sendBacklog(2, 20*backlogMessages, 1) // so that records differ in size
				b := f.NewBatch()
				remove(b)
				b.Commit(at(f.Position().Index + 1))
				f.sendBacklog(3, 1, 1)
				if left := f.reclaimed(space); left > 5 {
					t.Errorf("after %s with %+v, %d %% of the state are left", name, space, left)
				}
			})
		}
	}
}

func TestBacklogLeavesTheTopLevelUnwritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := openStore(t, vfs.NewMem())
		f.sendBacklog(1, backlogMessages, backlogBytes)
		f.sendBacklog(2, backlogMessages, backlogBytes)
		f.Reclaim(t.Context(), Space{Free: 1 << 40})
		m := f.current().db.Metrics()
		if top, written := m.Levels[0].TablesSize, m.Total().TableBytesCompacted; top > minMergeBytes || written > minMergeBytes {
			t.Errorf("the top level has %d bytes, and compactions wrote %d", top, written)
		}
	})
}

// Pebble takes the deleted bodies for as small as the average record.
func TestReclaimFreesLargeBodiesAmongSmallOnes(t *testing.T) {
	for calls, space := range map[int]Space{longQuiet + 1: {Free: 1 << 40}, 1: {Free: 1 << 20, Low: true}} {
		synctest.Test(t, func(t *testing.T) {
			f := openStore(t, vfs.NewMem())
			addSmall := func(first uint64) {
				b := f.NewBatch()
				for number := range uint64(3_000) {
					b.Add(MessageKey(2, first+number), []byte("small"))
				}
				b.Commit(at(f.Position().Index + 1))
			}
			addSmall(0)
			f.sendBacklog(1, 20, 256<<10)
			f.reclaimed(Space{Free: 1 << 40})
			f.deleteEach(20, 1)
			addSmall(3_000)
			f.sendBacklog(3, 1, 1)
			for range calls {
				f.Reclaim(t.Context(), space)
				synctest.Wait()
			}
			if size := f.Stats().DiskBytes; size > 1<<20 {
				t.Errorf("with %+v, %d bytes are left", space, size)
			}
		})
	}
}

// Each queue is one run, whose last record stays. Its old values lie several levels below the flush.
func TestReclaimFreesRunsThatWereWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total, parts, perQueue = 16_000, 10, 16
		f, low := openStore(t, vfs.NewMem(), func(o *Options) { o.Sizes.MemTableBytes = 2 << 20 }), Space{Free: 1 << 30, Low: true}
		key := func(n uint64) []byte { return MessageKey(n/perQueue, n) }
		for part := range uint64(parts) {
			f.storeRandom(total/parts, 2048, func(n uint64) []byte { return key(part*total/parts + n) })
			f.reclaimed(low)
		}
		before, b := f.Stats().DiskBytes, f.NewBatch()
		for n := range uint64(total) {
			if n%perQueue < perQueue-2 {
				b.Delete(key(n))
			}
		}
		b.Commit(at(f.Position().Index + 1))
		for range parts {
			f.reclaimed(low)
		}
		if left := f.Stats().DiskBytes * 100 / before; left > 15 {
			t.Errorf("%d %% of the state are left for an eighth of the messages", left)
		}
	})
}
