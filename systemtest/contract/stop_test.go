//go:build system

package contract

import (
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rule 6.
func TestSystemStopIsGraceful(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "the drain time ends a job", run: drainTimeEndsAJob},
		check{name: "the signal also reaches the job", run: signalReachesTheJob},
		check{name: "the signal also reaches the child of a job", run: signalReachesAChild, applies: func(v variant) bool { return !v.hasProcesses && !v.posts }},
		check{name: "no node responds", run: stopWithoutNodes},
		check{name: "no node responds, and no job runs", run: stopWithoutNodesOrJobs},
	)
}

// The signal arrives twice.
func stopIsGraceful(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send(slices.Concat(short("before", 3), []string{"running sleep 2"}, short("after", 3))...)
	w := s.start(options{})
	s.begins("running")
	stopTwice(s.T, w)
	s.stops(2*time.Second+margin, w)
	s.ranOnce("running")
	s.leaves(3)
	for _, body := range short("after", 3) {
		s.isUnused(nameOf(body))
	}
}

func drainTimeEndsAJob(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("long sleep 100")
	w := s.start(options{drainTime: 2})
	s.begins("long")
	stopped := time.Now()
	must(s.T, w.Signal(syscall.SIGTERM))
	if s.prints(2*time.Second+margin, "told long"); time.Since(stopped) < 2*time.Second {
		s.Errorf("the job had only %s", time.Since(stopped))
	}
	s.stops(nodes.Timeout, w)
	s.isUnused("long")
}

// The job gets the signal first, which is the harder order.
func signalReachesTheJob(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("long sleep 100")
	o := options{}
	if !s.hasProcesses {
		o.drainTime = 1
	}
	w := s.start(o)
	must(s.T, syscall.Kill(s.begins("long")[0], syscall.SIGTERM))
	time.Sleep(20 * time.Millisecond)
	must(s.T, w.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, w)
	s.isUnused("long")
}

// The worker is suspended meanwhile, so that it finds the dead child and its own signal together.
func signalReachesAChild(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("parent spawn 100")
	w := s.start(options{})
	child, err := strconv.Atoi(s.prints(nodes.Timeout, "child parent")[0])
	must(s.T, err)
	must(s.T, w.Signal(syscall.SIGSTOP))
	must(s.T, syscall.Kill(child, syscall.SIGTERM))
	within(s.T, nodes.Timeout, "the child ends", func() bool { return !anyRuns([]int{child}) })
	must(s.T, w.Signal(syscall.SIGTERM))
	must(s.T, w.Signal(syscall.SIGCONT))
	s.stops(nodes.Timeout, w)
	s.isUnused("parent")
}

func stopWithoutNodesOrJobs(s *scene) {
	s.create(client.QueueSettings{})
	s.send(s.waiting("finishing"))
	w := s.start(options{visibility: 120, drainTime: 100})
	s.begins("finishing")
	s.proxy.silent.Store(true)
	must(s.T, w.Signal(syscall.SIGTERM))
	s.release()
	s.stops(client.DefaultTimeout+2*margin, w)
}

func stopWithoutNodes(s *scene) {
	s.create(client.QueueSettings{})
	s.send("long sleep 100", s.waiting("finishing"))
	w := s.start(options{slots: 3, visibility: 120, drainTime: 2})
	s.begins("long")
	s.begins("finishing")
	s.proxy.silent.Store(true)
	must(s.T, w.Signal(syscall.SIGTERM))
	s.release()
	s.prints(2*time.Second+margin, "told long")
	s.stops(client.DefaultTimeout+margin, w)
}

// Rule 7.
func TestSystemNothingOutlivesTheWorker(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) { // under nohup, the workers would ignore it, too
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	runChecks(t,
		check{name: "SIGHUP", run: func(s *scene) { nothingOutlives(s, syscall.SIGHUP) }, applies: withProcesses},
		check{name: "a child that keeps the input fails no job", run: childKeepsTheInput, applies: withProcesses},
	)
}

func nothingOutlivesSIGKILL(s *scene) { nothingOutlives(s, syscall.SIGKILL) }

func nothingOutlives(s *scene, signal syscall.Signal) {
	s.create(client.QueueSettings{})
	s.send("a block 20", "b block 20")
	w := s.start(options{slots: 2})
	pids := append(s.begins("a"), s.begins("b")...)
	if len(pids) != 4 || !anyRuns(pids[3:]) {
		s.Fatalf("the jobs have the processes %v, want two that run for each", pids)
	}
	must(s.T, w.Signal(signal))
	within(s.T, time.Second+margin, "the processes of the jobs end", func() bool { return !anyRuns(pids) })
}

func childKeepsTheInput(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("parent leave\n" + strings.Repeat("x", 500<<10))
	s.start(options{})
	child := s.begins("parent")[1]
	defer func() { _ = syscall.Kill(child, syscall.SIGKILL) }()
	within(s.T, margin, "the message is deleted", func() bool { return s.details().MessageCount == 0 })
}
