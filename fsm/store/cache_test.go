package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble takes the memory of its memtables from the block cache. Under load they reach their full
// size.
func TestBlockCacheHoldsBlocksNextToFullMemtables(t *testing.T) {
	s := openStore(t, vfs.NewMem(), func(o *Options) { o.CacheBytes = 0 }) // the default size
	large := string(make([]byte, memTableBytes/2-1<<20))
	for index := uint64(1); index <= 2; index++ {
		s.apply(index, "small", "value", "large", large)
		s.NewReader().Close() // it moves the write buffer to Pebble
	}
	if err := s.flush(s.gen); err != nil {
		t.Fatal(err)
	}
	if _, ok := s.Get([]byte("small")); !ok {
		t.Fatal("the store lost a key")
	}
	m := s.gen.db.Metrics()
	if size := m.MemTable.Size + m.MemTable.ZombieSize; size < 2*memTableBytes {
		t.Errorf("the memtables take %d bytes, and the test needs two of %d", size, memTableBytes)
	}
	if m.BlockCache.Count == 0 {
		t.Error("the block cache is empty after a read from disk")
	}
}
