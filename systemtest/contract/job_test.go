//go:build system

package contract

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemQuickWorkerContract(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "a panic fails one attempt", run: panicFailsOneAttempt},
		check{name: "a slow job holds up no other slot", run: slowJobHoldsUpNoSlot},
		check{name: "a stop is graceful", run: stopIsGraceful},
		check{name: "a result is stored", run: resultIsStored},
		check{name: "a job has steps, waits and children", run: orderFlows, applies: ofLibrary},
		check{name: "no process outlives SIGKILL", run: nothingOutlivesSIGKILL, applies: withProcesses},
	)
}

// Rule 1.
func TestSystemJobThatNeverBeganIsNotDead(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "one attempt", run: func(s *scene) { onlyBegunJobsDie(s, client.QueueSettings{MaxAttempts: 1}) }},
		check{name: "FIFO", run: func(s *scene) { onlyBegunJobsDie(s, client.QueueSettings{MaxAttempts: 2, FIFO: true}) }},
	)
}

func onlyBegunJobsDie(s *scene, settings client.QueueSettings) {
	s.create(settings)
	s.send(slices.Concat(short("g/before", 40), []string{"g/poison crash"}, short("g/after", 20))...)
	s.supervise(options{visibility: 4})
	dead := s.dead()
	if !slices.Contains(dead, "g/poison") {
		s.Errorf("the dead jobs are %v, without the one that crashes", dead)
	}
	for name := range s.ids {
		if len(s.events("begin "+name)) == 0 {
			s.Errorf("job %s has never begun; it is dead: %t", name, slices.Contains(dead, name))
		}
	}
}

// Rule 2.
func TestSystemJobFailsAlone(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "a crash", run: crashKillsOneJob, applies: ofLibrary})
}

func panicFailsOneAttempt(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send(append([]string{s.waiting("neighbour"), "broken panic", "failing fail no_paper"}, short("later", 5)...)...)
	s.start(options{slots: 2})
	s.dies(nodes.Timeout, "broken", s.panicked)
	s.dies(nodes.Timeout, "failing", "no_paper")
	s.release()
	s.leaves(2)
	s.ranOnce("neighbour")
	if streams, receives := s.proxy.streams.Load(), s.proxy.receives.Load(); streams == 0 || receives > 0 {
		s.Errorf("the worker has opened %d streams and received with %d requests", streams, receives)
	}
}

// The neighbours are still running at each crash, unless the worker keeps them apart.
func crashKillsOneJob(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 3})
	s.send(slices.Concat(short("before", 590), []string{"a sleep 1", "b sleep 1", "c sleep 1", "poison crash"}, short("after", 6))...)
	s.supervise(options{slots: 4, visibility: 4})
	if dead, runs := s.dead(), len(s.events("begin poison")); !slices.Equal(dead, []string{"poison"}) || runs > 3 {
		s.Errorf("the dead jobs are %v, and the one that crashes has run %d times", dead, runs)
	}
}

// Rule 3.
func TestSystemLeaseBelongsToOneWorker(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "a job that blocks keeps it", run: blockingJobKeepsItsLease},
		check{name: "it outlasts the connection, and the job does not outlast it", run: jobEndsWithItsLease},
		check{name: "a suspended worker begins no job whose lease has expired", run: suspendedWorkerBeginsNoOldJob},
	)
}

func blockingJobKeepsItsLease(s *scene) {
	s.create(client.QueueSettings{})
	s.send("long block 9")
	s.start(options{visibility: 4})
	s.begins("long")
	s.start(options{visibility: 4})
	s.leaves(0)
	s.ranOnce("long")
}

func jobEndsWithItsLease(s *scene) {
	const visibility = 8 * time.Second
	s.create(client.QueueSettings{})
	s.send("long sleep 100")
	s.start(options{visibility: int(visibility.Seconds())})
	pids := s.begins("long")
	s.proxy.stop()
	until := *s.message("long").Until
	within(s.T, visibility+margin, "the lease expires", func() bool {
		isOver := s.message("long").State != client.Leased
		if (isOver || len(s.events("told long")) > 0) && time.Until(until) > time.Second {
			s.Fatalf("the lease or its job has ended %s early", time.Until(until))
		}
		return isOver
	})
	if s.hasChildren { // the kill can come before the job prints
		within(s.T, margin, "the child ends", func() bool { return !anyRuns(pids) })
		return
	}
	s.prints(margin, "told long")
}

// The job waits in the socket of the suspended worker.
func suspendedWorkerBeginsNoOldJob(s *scene) {
	s.create(client.QueueSettings{})
	s.send("first ok")
	suspended := s.start(options{slots: 2, visibility: 4})
	s.leaves(0)
	must(s.T, suspended.Signal(syscall.SIGSTOP))
	s.send("old ok")
	within(s.T, nodes.Timeout, "the job is leased", func() bool { return s.message("old").State == client.Leased })
	other := s.start(options{})
	s.leaves(0)
	must(s.T, other.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, other)
	must(s.T, suspended.Signal(syscall.SIGCONT))
	s.send("new ok")
	s.leaves(0)
	must(s.T, suspended.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, suspended)
	s.ranOnce("old")
	s.ranOnce("new")
}

// Rule 4.
func TestSystemFreeSlotsGetWork(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "FIFO groups run side by side", run: groupsRunSideBySide},
		check{name: "a new worker gets what another has fetched", run: newWorkerGetsJobs},
		check{name: "a blocked event loop leaves the jobs to others", run: blockedLoopTakesNoJobs, applies: withOneLoop},
	)
}

func slowJobHoldsUpNoSlot(s *scene) {
	s.create(client.QueueSettings{})
	s.send(slices.Concat(short("before", 5), []string{s.waiting("slow")}, short("after", 5))...)
	s.start(options{slots: 2})
	s.leaves(1)
	s.ranOnce("slow")
}

// A worker that takes a whole group needs a second for each group, after which it returns the rest.
func groupsRunSideBySide(s *scene) {
	const groups, each = 8, 8
	s.create(client.QueueSettings{FIFO: true})
	for g := range groups {
		s.send(append([]string{s.waiting(fmt.Sprintf("%d/first", g))}, short(fmt.Sprintf("%d/", g), each-1)...)...)
	}
	s.start(options{slots: groups})
	s.prints(nodes.Timeout, "begin")
	within(s.T, time.Second+margin, "all groups run", func() bool { return len(s.events("begin")) >= groups })
	s.release()
	s.leaves(0)
	order := map[string]string{}
	for _, words := range s.events("begin") {
		group, job, _ := strings.Cut(words[0], "/")
		order[group] += job
	}
	for g := range groups {
		if got := order[fmt.Sprint(g)]; got != "first0123456" {
			s.Errorf("group %d has run in the order %s", g, got)
		}
	}
}

func newWorkerGetsJobs(s *scene) {
	s.create(client.QueueSettings{})
	s.send(slices.Concat(short("before", 40), []string{s.waiting("slow")}, short("after", 3))...)
	s.start(options{visibility: 120})
	s.begins("slow")
	connections := s.proxy.connections.Load()
	s.start(options{visibility: 120})
	within(s.T, nodes.Timeout, "the new worker connects", func() bool { return s.proxy.connections.Load() > connections })
	s.prints(time.Second+margin, "begin after0")
	s.leaves(1)
}

// The first worker has free slots, but cannot begin a job. Each job has one attempt, which a wrong start would use.
func blockedLoopTakesNoJobs(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("long block 100")
	s.start(options{slots: 4, visibility: 120})
	s.begins("long")
	s.send(short("after", 10)...)
	s.start(options{visibility: 120})
	s.leaves(1)
	if dead := s.dead(); len(dead) > 0 {
		s.Errorf("the jobs %v are dead", dead)
	}
}

// Rule 5.
func TestSystemJobIsTold(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "cancelled", run: func(s *scene) {
			jobIsTold(s, func(m client.Ref) error { return s.admin.Cancel(s.Context(), s.queue, m) })
		}},
		check{name: "taken away", run: func(s *scene) {
			jobIsTold(s, func(m client.Ref) error {
				_, err := s.admin.Return(s.Context(), s.queue, m, client.ReturnOptions{Delay: new(time.Hour)})
				return err
			})
		}},
		check{name: "time limit", run: func(s *scene) {
			reachTimeLimit(s, "sleep")
			s.prints(margin, "told long")
		}},
		check{name: "time limit of a job that hangs", run: func(s *scene) { reachTimeLimit(s, "block") }},
	)
}

func jobIsTold(s *scene, take func(client.Ref) error) {
	s.create(client.QueueSettings{})
	s.send("long sleep 100", "next ok")
	s.start(options{visibility: 120})
	s.begins("long")
	must(s.T, take(client.ByID(s.ids["long"])))
	s.prints(2*time.Second+margin, "told long")
	s.begins("next")
}

func reachTimeLimit(s *scene, action string) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("long "+action+" 100", "next ok")
	s.start(options{timeLimit: 2})
	pids := s.begins("long")
	s.dies(2*time.Second+2*time.Second+margin, "long", "time limit")
	if (s.hasProcesses || s.hasChildren) && anyRuns(pids) {
		s.Errorf("one of the processes %v is still running", pids)
	}
	if f := s.message("long").Failures[0]; f.Failed.Sub(f.Received) < 2*time.Second {
		s.Errorf("the job has failed after %s", f.Failed.Sub(f.Received))
	}
	if s.sharesLoop && action == "block" {
		s.start(options{})
	}
	s.leaves(1)
}
