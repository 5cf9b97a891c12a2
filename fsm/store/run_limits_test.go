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

// A third of the messages stays, but only the large ones are deleted.
func TestSmallSurvivorsDoNotKeepLargeValues(t *testing.T) {
	const messages, large = 300, 7_500
	s := openStore(t, vfs.NewMem()).Store
	each := func(f func(b *Batch, key []byte, isSmall bool)) {
		change(s, 10, func(b *Batch, batch uint64) {
			for n := batch * messages / 10; n < (batch+1)*messages/10; n++ {
				f(b, MessageKey(1, n), n%3 == 0)
			}
		})
	}
	each(func(b *Batch, key []byte, isSmall bool) {
		if isSmall {
			b.Add(key, incompressible(9))
		} else {
			b.Add(key, incompressible(large))
		}
	})
	if _, size := physical(t, s, tableRunValues); size < messages*2/3*large {
		t.Fatalf("the runs have only %d bytes", size)
	}
	each(func(b *Batch, key []byte, isSmall bool) {
		if !isSmall {
			b.Delete(key)
		}
	})
	if _, size := physical(t, s, tableRunValues); size >= large {
		t.Errorf("%d bytes of values are left for %d messages of 9 bytes", size, messages/3)
	}
}
