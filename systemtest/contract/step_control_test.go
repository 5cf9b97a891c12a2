//go:build system

package contract

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The random programs have no full queues, time limits or child processes, and read no logs.
func TestSystemWorkerStepsControl(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "16 and 20 sends wait for room", run: saveAndRestartWaitForRoom},
		check{name: "17 and 18 a choice and a stop", run: restartAndStopAreNoFailures},
		check{name: "19 a timeout beyond the time limit", run: timeoutOutlastsTimeLimit},
		check{name: "19 a step ignores its timeout", run: compensationAwaitsBlockedStep},
	)
}

func saveAndRestartWaitForRoom(s *scene) {
	target := s.fullTarget()
	send := "send " + target.queue + " 2"
	w := s.start(options{})
	for job, ops := range map[string][]any{"saves": {step("ask", send)}, "loops": {send, "restart next ok"}} {
		s.send(flow(job, ops...))
		within(s.T, nodes.Timeout, "the progress or the log names the full queue", func() bool {
			isLogged := linesWith(w, s.ids[job], target.queue) > 0
			return isLogged || strings.Contains(s.message(job).Progress, target.queue)
		})
		s.hasEntries(job, "")
		_, err := s.admin.PurgeQueue(s.Context(), target.queue, client.Force(true))
		must(s.T, err)
		s.ends(job, 0)
		s.ranOnce(job)
		target.leaves(2)
	}
	s.counts("run saves", 1)
	s.ranOnce("next")

	s.send(flow("never-fits", swallow(step("ask", "send "+target.queue+" 3")), step("later")))
	s.dies(nodes.Timeout, "never-fits", "follow-up")
	s.counts("run never-fits", 1)
	s.hasEntries("never-fits", "")
}

func restartAndStopAreNoFailures(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", "restart "+flow("next", waitAny("yes", "no"), waitFor("never"))))
	s.signal("job", "no", "7")
	w := s.start(options{})
	s.waits("job", "never")
	_, err := s.admin.Stop(s.Context(), s.queue, client.ByID(s.ids["job"]), "")
	must(s.T, err)
	s.leaves(0)
	if m := s.message("job"); m.State != client.Cancelled || len(m.Failures) > 0 {
		s.Errorf("want a cancelled job without failures: %s", describe(m))
	}
	s.shows("got next", "no 7 | no 7")
	s.send("last fail boom") // its line comes after any line about the first job
	s.logs(w, "boom")
	if linesWith(w, s.ids["job"], "fail") > 0 {
		s.Error("the worker has logged a failure")
	}
}

func timeoutOutlastsTimeLimit(s *scene) {
	const timeLimit = 4
	s.createForSteps(1)
	s.send(flow("job", step("long", s.untilReleased()).with("seconds", 600),
		try(step("slow", "sleep 600").with("seconds", 1).with("attempts", 1)), "sleep 600"))
	s.start(options{timeLimit: timeLimit})
	s.prints(nodes.Timeout, "run job long")
	time.Sleep((timeLimit + 1) * time.Second)
	s.release()
	s.dies(nodes.Timeout, "job", "time limit")
	s.hasEntries("job", "step:long step:slow!")
}

func compensationAwaitsBlockedStep(s *scene) {
	s.createForSteps(0)
	action := "block 5"
	if s.hasChildren {
		action = "block 600"
	} else if s.sharesLoop {
		action = "hang 5"
	}
	s.send(flow("job", try(step("stuck", action).with("seconds", 1).with("attempts", 1)).orElse(step("undo"))))
	w := s.start(options{})
	if !s.hasChildren {
		s.ends("job", 0)
		s.hasEntries("job", "step:stuck")
		s.logs(w, "stuck")
		return
	}
	s.ends("job", 1)
	s.hasEntries("job", "step:stuck! step:undo")
	reason := s.message("job").Failures[0].Error
	if !strings.HasPrefix(reason, "time_limit:") || !strings.Contains(reason, "stuck") {
		s.Errorf("the attempt has failed with %q", reason)
	}
	if anyRuns(s.begins("job")) {
		s.Error("the process of the step still runs")
	}
}
