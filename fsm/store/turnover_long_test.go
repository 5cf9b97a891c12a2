//go:build long

package store

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Kept jobs replace each other in one or several queues. Compactions are rare, but must keep up with the deletions.
func TestSizeStaysLevelThroughTurnovers(t *testing.T) {
	t.Run("one queue", func(t *testing.T) { turnOver(t, 1) })
	t.Run("several", func(t *testing.T) { turnOver(t, 20) })
}

func turnOver(t *testing.T, queues uint64) {
	const kept, perBatch, body, turnovers = 24_000, 1_200, 256, 8
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, vfs.NewMem(), func(o *Options) { o.Sizes.MemTableBytes, o.CheckAdds = 2<<20, false })
		random := rand.NewChaCha8([32]byte{})
		keys := func(n uint64) [3][]byte {
			queue := queues / (n%queues + 1) // the first is the busiest
			return [3][]byte{MessageKey(queue, n), StateKey(queue, n), FinishedKey(queue, byte(DueFinished), int64(n), int64(n), n)}
		}
		var mean [turnovers]uint64
		for first := uint64(0); first < kept*turnovers; first += perBatch {
			b := s.NewBatch()
			for n := first; n < first+perBatch; n++ {
				value := make([]byte, body)
				_, _ = random.Read(value) // never fails
				for i, size := range []int{body, 16, 4} {
					if b.Add(keys(n)[i], value[:size]); n >= kept {
						b.Delete(keys(n - kept)[i])
					}
				}
			}
			b.Commit(at(first + 1))
			s.NewReader().Close()
			synctest.Wait()
			mean[first/kept] += uint64(s.current().db.Metrics().Total().TablesSize) / (kept / perBatch)
		}
		for turnover, size := range mean {
			if size > kept*body*5/2 { // a compaction after each flush gives 2.2 times
				t.Errorf("in turnover %d, %d bytes of bodies take %d", turnover, kept*body, size)
			}
		}
	})
}
