//go:build system

package contract

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rule 8. Each worker has a job that runs through all troubles, and takes a new one after each.
func TestSystemWorkerOutlivesTroubles(t *testing.T) {
	t.Parallel()
	const drainTime = time.Second
	c := startCluster(t, 3, "--drain-time="+drainTime.String())
	var all []*scene
	for _, v := range variants() {
		s := newScene(t, c, v)
		s.create(client.QueueSettings{MaxAttempts: 1})
		s.send(s.waiting("long"))
		s.start(options{slots: 2, visibility: 300})
		s.begins("long")
		all = append(all, s)
	}
	goOn := func(trouble string) {
		t.Helper()
		for _, s := range all {
			s.send(trouble + " ok")
		}
		for _, s := range all {
			s.begins(trouble)
			s.leaves(1)
		}
	}
	restart := func(some ...*nodes.Node) {
		for _, n := range some {
			must(t, n.Start())
		}
		for _, n := range some {
			must(t, n.WaitReady(t.Context()))
		}
	}
	// complain waits until each worker has reported another error.
	complain := func(trouble func()) {
		t.Helper()
		var before []int
		for _, s := range all {
			before = append(before, len(s.workers[0].Output()))
		}
		trouble()
		for i, s := range all {
			within(t, 2*nodes.Timeout, fmt.Sprint(s.variant, " reports the trouble"), func() bool { return len(s.workers[0].Output()) > before[i] })
		}
	}

	must(t, c.Nodes[0].Kill()) // the workers use it
	goOn("killed-node")
	restart(c.Nodes[0])

	leader, err := c.WaitLeader(t.Context())
	must(t, err)
	must(t, leader.Kill())
	goOn("killed-leader")
	restart(leader)

	complain(func() {
		for _, s := range all {
			s.proxy.stop()
		}
	})
	for _, s := range all {
		s.proxy.start()
	}
	goOn("restarted-proxy")

	complain(func() {
		must(t, c.Nodes[1].Kill())
		must(t, c.Nodes[2].Kill())
		must(t, c.Nodes[0].WaitUnready(t.Context()))
	})
	restart(c.Nodes[1:]...)
	goOn("lost-quorum")

	stopped := time.Now()
	stopTwice(t, c.Nodes[0].Process())
	if code, err := c.Nodes[0].Process().Wait(t.Context()); err != nil || code != 0 || time.Since(stopped) < drainTime {
		t.Errorf("after a doubled signal, the node has ended with %d after %s: %v", code, time.Since(stopped), err)
	}
	goOn("stopped-node")

	for _, s := range all {
		s.release()
		s.leaves(0)
		s.ranOnce("long")
	}
}

func TestSystemWorkerSaysWhyItEnds(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "revoked key", run: func(s *scene) {
			endsAfter(s, "401 ", func() {
				must(s.T, admin.New(s.admin).DeleteAPIKey(s.Context(), s.key.ID))
				s.send("late ok")
			})
			s.isUnused("late")
		}},
		check{name: "deleted queue", run: func(s *scene) {
			endsAfter(s, "queue_not_found", func() { must(s.T, s.admin.DeleteQueue(s.Context(), s.queue)) })
		}},
		check{name: "no stream", refused: true, run: func(s *scene) {
			s.create(client.QueueSettings{})
			s.send("first ok")
			s.endsWith(s.start(options{}), "WebSocket")
			s.isUnused("first")
		}},
	)
}

// endsAfter checks that a worker ends with an error that has a text.
func endsAfter(s *scene, text string, change func()) {
	s.create(client.QueueSettings{})
	s.send("first ok")
	w := s.start(options{})
	s.leaves(0)
	change()
	s.endsWith(w, text)
}

func (s *scene) endsWith(w *nodes.Process, text string) {
	s.Helper()
	within(s.T, nodes.Timeout, "the worker ends", w.Exited)
	if code, _ := w.ExitCode(); code <= 0 || !strings.Contains(w.Output(), text) {
		s.Errorf("the worker has ended with %s, want an error with %q", w.Result(), text)
	}
}
