package store

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// It runs alone, because it counts the allocations of the process.
func TestDamagedValuesOfRunAllocateLittle(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := (&run{}).decompress(nil, append(binary.AppendUvarint(nil, 1<<30), 0, 0))
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 512<<20 {
		t.Errorf("got %v after allocating %d bytes", err, allocated)
	}
}

func TestLayerFrozenBeforeUseRunsHasNoRuns(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	change(s, 9, func(b *Batch, n uint64) { b.Add(MessageKey(1, n), nil) })
	w := &s.gen.buffer
	w.passing.Lock()
	p, _ := w.freeze()
	s.UseRuns()
	w.failure = w.passOlder(s.gen.db, p)
	w.passing.Unlock()
	if runs, _ := physical(t, s, tableRun); runs != 0 {
		t.Errorf("%d runs at a position before UseRuns", runs)
	}
}
