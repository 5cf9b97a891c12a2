//go:build system

package contract

import (
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Rule 4.
func TestSystemFrozenWorkerHoldsOnlyItsSlots(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "after short jobs", run: func(s *scene) {
		s.create(client.QueueSettings{})
		s.send(short("early", 100)...)
		w := s.start(options{visibility: 300})
		s.leaves(0)
		time.Sleep(time.Second + margin)
		must(s.T, w.Signal(syscall.SIGSTOP))
		s.send(short("late", 100)...)
		time.Sleep(time.Second)
		if held := s.details().Leased; held > 1 {
			s.Errorf("the worker has one slot, and holds %d jobs", held)
		}
	}})
}
