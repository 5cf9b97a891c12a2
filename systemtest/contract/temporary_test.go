//go:build system

package contract

import (
	"errors"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rule 8. An idle worker keeps its temporary queue. If it is cut off for too long, it says that the queue is gone.
func TestSystemWorkerOfATemporaryQueue(t *testing.T) {
	t.Parallel()
	const idle = 10
	runChecks(t, check{name: "cut off", run: func(s *scene) {
		s.create(client.QueueSettings{DeleteWhenIdle: idle})
		w := s.start(options{})
		within(s.T, 4*nodes.Timeout, "the worker has started", func() bool {
			_, err := s.admin.Receive(s.Context(), s.queue, client.ReceiveOptions{}) // keeps the queue during a slow start
			must(s.T, err)
			return s.proxy.usedStreams.Load()+s.proxy.receives.Load() > 0
		})
		s.send("first ok")
		s.leaves(0)
		time.Sleep(2 * idle * time.Second)
		s.send("second ok")
		s.leaves(0)

		s.proxy.stop()
		within(s.T, 2*nodes.Timeout, "the queue is deleted", func() bool {
			_, err := s.admin.Queue(s.Context(), s.queue)
			e, ok := errors.AsType[*client.Error](err)
			return ok && e.Code == client.CodeQueueNotFound
		})
		s.proxy.start()
		s.endsWith(w, "queue_not_found")
	}})
}
