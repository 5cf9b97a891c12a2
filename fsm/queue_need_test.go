package fsm

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Views read the counts while a command runs.
func TestUpdateNeverCountsANeedTwice(t *testing.T) {
	const update = "update-queue a dead-letters=q"
	s := newScenario(t)
	s.run("create-queue q\ncreate-queue a dead-letters=q\nschedule nightly q report next=1h\n" + update + "\n----")
	var repeats []*raft.Log
	for entry := *s.logs[len(s.logs)-1]; len(repeats) < 3_000; {
		entry.Index++
		repeats = append(repeats, new(entry))
	}
	var done atomic.Bool
	var reader sync.WaitGroup
	reader.Go(func() {
		for q := (&fsmpb.Queue{Name: "q"}); !done.Load(); {
			if n := s.fsm.published.Needs.Load().Of(q); n.GetQueues() != 1 || n.GetSchedules() != 1 {
				t.Errorf("during %q, q is needed by {%v}, want one queue and one schedule", update, n)
				return
			}
		}
	})
	s.fsm.ApplyBatch(repeats)
	done.Store(true)
	reader.Wait()
}
