//go:build system

package contract

import (
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerLongDrain(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "the worker stays listed", run: drainingWorkerIsListed},
		check{name: "a cancel", run: func(s *scene) { cancelDuringDrain(s, false) }},
		check{name: "a cancel on a new connection", run: func(s *scene) { cancelDuringDrain(s, true) }},
		check{name: "an interruption", run: stopDuringDrain, applies: withoutPosts},
	)
}

// drains starts a worker with one job, and returns when it is draining. No renewal is due in a test.
func (s *scene) drains(body string) *nodes.Process {
	s.Helper()
	s.createInterruptible()
	s.send(body)
	w := s.start(options{visibility: 600, drainTime: 600})
	s.begins(nameOf(body))
	must(s.T, w.Signal(syscall.SIGTERM))
	s.isListedAsDraining()
	return w
}

func (s *scene) listedWorkers() []admin.Worker {
	s.Helper()
	list, err := admin.New(s.admin).Workers(s.Context(), s.queue)
	must(s.T, err)
	return list.Workers
}

func (s *scene) isListedAsDraining() {
	s.Helper()
	within(s.T, nodes.Timeout, "the worker is listed as draining", func() bool {
		all := s.listedWorkers()
		return len(all) == 1 && all[0].Draining && all[0].Running == 1 && all[0].Name != ""
	})
}

// reconnect breaks the worker's connection.
func (s *scene) reconnect() {
	s.proxy.stop()
	within(s.T, nodes.Timeout, "the worker is gone", func() bool { return len(s.listedWorkers()) == 0 })
	s.proxy.start()
	s.isListedAsDraining()
}

func drainingWorkerIsListed(s *scene) {
	w := s.drains(s.waiting("job"))
	s.release()
	s.stops(nodes.Timeout, w)
	s.ends("job", 0)
	within(s.T, nodes.Timeout, "the worker is gone", func() bool { return len(s.listedWorkers()) == 0 })
}

func cancelDuringDrain(s *scene, reconnects bool) {
	w := s.drains("job sleep 600")
	if reconnects {
		s.reconnect()
	}
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["job"])))
	s.prints(toldTime, "told job")
	s.stops(nodes.Timeout, w)
}

func stopDuringDrain(s *scene) {
	w := s.drains("job linger 3")
	s.stopJob("job")
	s.prints(toldTime, "told job")
	s.isCancelled("job")
	s.counts("left job", 1)
	s.stops(nodes.Timeout, w)
}
