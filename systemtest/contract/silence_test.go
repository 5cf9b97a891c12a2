//go:build system

package contract

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// shortLease ends before the timeout of a request.
const shortLease = 9 * time.Second

// Rule 8.
func TestSystemWorkerLeavesSilentNode(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "two addresses", run: func(s *scene) {
			spare := newProxy(s.T, []*nodes.Node{{HTTP: s.proxy.nodes[0]}}, false)
			spare.stop()
			s.urls += ",http://" + spare.address
			keepsLease(s, func() {
				spare.start()
				s.proxy.silent.Store(true)
			})
		}},
		check{name: "balancer chooses it again", run: func(s *scene) {
			keepsLease(s, func() { s.proxy.silentUpTo.Store(s.proxy.connections.Load() + 1) })
		}},
		check{name: "next node", run: func(s *scene) {
			keepsLease(s, func() {
				s.proxy.silentUpTo.Store(s.proxy.connections.Load() + 1)
				s.proxy.stop()
				s.proxy.start()
			})
		}},
		check{name: "delete", run: func(s *scene) {
			s.beginLongJob()
			s.proxy.silentUpTo.Store(s.proxy.connections.Load())
			s.release()
			within(s.T, shortLease, "the job is deleted", func() bool { return s.details().MessageCount == 0 })
			s.ranOnce("long")
		}},
	)
}

func TestSystemWorkerSkipsDeadMachines(t *testing.T) {
	t.Parallel()
	const machines = 3
	deadURLs := func(s *scene) (urls []string) {
		for range machines {
			urls = append(urls, "http://"+fixture.DeadMachine(s.T).Addr().String())
		}
		return urls
	}
	runChecks(t,
		check{name: "at its start", run: func(s *scene) {
			s.urls = strings.Join(append(deadURLs(s), s.urls), ",")
			s.create(client.QueueSettings{})
			s.send("job ok")
			s.start(options{})
			s.prints(machines*client.DefaultTimeout, "begin job")
		}},
		check{name: "when it connects again", run: func(s *scene) {
			s.urls = strings.Join(append([]string{s.urls}, deadURLs(s)...), ",")
			s.create(client.QueueSettings{})
			s.send("before ok")
			s.start(options{visibility: 600}) // a tenth of this lease is longer than the timeout
			s.leaves(0)
			s.proxy.stop()
			s.proxy.start()
			s.send("after ok")
			s.prints(2*client.DefaultTimeout, "begin after")
		}},
	)
}

func TestSystemWorkerStaysOnSlowLink(t *testing.T) {
	t.Parallel()
	stays := func(s *scene) {
		if n := s.proxy.usedStreams.Load(); n > 1 {
			s.Errorf("the worker has used %d streams", n)
		}
	}
	runChecks(t,
		check{name: "late responses", run: func(s *scene) {
			keepsLease(s, func() { s.proxy.delay.Store(int64(shortLease / 4)) })
			stays(s)
		}},
		check{name: "large frame", run: func(s *scene) {
			keepsLease(s, func() {
				s.proxy.pause.Store(int64(shortLease / 20))
				s.send("large ok\n" + strings.Repeat("x", 250<<10))
			})
			stays(s)
		}},
	)
}

func (s *scene) beginLongJob() {
	s.create(client.QueueSettings{})
	s.send(s.waiting("long"))
	s.start(options{slots: 2, visibility: int(shortLease.Seconds())})
	s.begins("long")
}

// keepsLease checks that a job runs for longer than its lease after a trouble has begun.
func keepsLease(s *scene, trouble func()) {
	s.beginLongJob()
	trouble()
	time.Sleep(shortLease + time.Second)
	s.proxy.delay.Store(0)
	s.proxy.pause.Store(0)
	s.release()
	s.leaves(0)
	s.ranOnce("long")
}
