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
			b.Add(MessageKey(2, number), []byte("small"))
		}
	}
	for name, remove := range map[string]func(*Batch){"a purge": purge, "single deletions": amongNewOnes} {
		for _, space := range []Space{{Free: 1 << 40}, {Free: 1 << 20, Low: true}} {
			synctest.Test(t, func(t *testing.T) {
				f := openStore(t, vfs.NewMem())
				f.sendBacklog(1, backlogMessages, backlogBytes)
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
