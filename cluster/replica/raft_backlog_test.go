package replica

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestBacklogWaitsForTheStateMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newApplyBacklog(35, func() (passed, committed uint64) { return 10, 100 })
		entry := func(index uint64) *raft.Log { return &raft.Log{Index: index, Data: make([]byte, 10)} }
		for index := uint64(11); index <= 15; index++ {
			b.add(entry(index)) // an idle state machine may not have these entries yet, so nothing waits
		}
		b.beginBatch()
		for _, forFollower := range []uint64{3, 12, 60, 100, 101} {
			b.add(entry(forFollower))
		}
		var read atomic.Uint64
		go func() {
			for index := uint64(16); index <= 100; index++ {
				b.add(entry(index))
				read.Store(index)
			}
		}()
		synctest.Wait()
		if got := read.Load(); got != 0 {
			t.Errorf("Raft has read up to entry %d, although the backlog is full", got)
		}
		b.endBatch(15)
		synctest.Wait()
		if got := read.Load(); got != 100 {
			t.Errorf("Raft waits after entry %d for a state machine that is idle", got)
		}
		if b.endBatch(100); b.bytes != 0 || len(b.entries) != 0 {
			t.Errorf("%d bytes of %d entries remain", b.bytes, len(b.entries))
		}
	})
}
