//go:build system

package contract

import (
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func timeLimitUsesAttemptsOfStep(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", try(step("a", "sleep 600").with("attempts", 2)).orElse(step("undo"))))
	s.start(options{timeLimit: 2})
	s.ends("job", 2)
	s.counts("run job a", 2)
	s.hasEntries("job", "step:a! step:undo")
}

func lastFailureWaits(s *scene) {
	s.createForSteps(0)
	gives := try(step("a", "give-up boom")).orElse(wait("pause", 0), step("undo"))
	s.send(flow("saved", background(step("slow", "sleep 2")), gives),
		flow("fails", background(step("slow", s.released().orElse(s.untilReleased(), "fail boom"), "sleep 2")), gives))
	s.start(options{slots: 2})
	s.ends("saved", 0)
	s.hasEntries("saved", "step:slow step:a! sleep:pause step:undo")
	s.counts("run saved a", 1)
	s.prints(nodes.Timeout, "run fails a")
	s.hasEntries("fails", "")
	s.release()
	s.ends("fails", 1)
	s.hasEntries("fails", "step:slow step:a! sleep:pause step:undo")
	s.counts("run fails a", 1)
}

// Workers can save the failures in any order, so one job dies of the earlier one, and one of the later one.
func retryRepeatsBothFailures(s *scene) {
	s.createForSteps(0)
	both := func(job, other, own string) string {
		return flow(job, background(step("other", s.released().orElse(other, "give-up boom"))),
			step("own", s.released("sleep 1").orElse(own, "give-up boom")))
	}
	s.send(both("early", "sleep 3", "sleep 1"), both("late", "sleep 2", "sleep 3"))
	s.start(options{slots: 2})
	s.dies(nodes.Timeout, "early", "own")
	s.dies(nodes.Timeout, "late", "own")
	s.release()
	for _, job := range []string{"early", "late"} {
		s.retry(job)
		s.ends(job, 1)
		s.counts("run "+job+" other", 2)
		s.counts("run "+job+" own", 2)
		s.counts("got "+job, 2)
	}
}

func redoSkipsUnfitSignal(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("charge"), waitFor("go"), waitFor("go")),
		flow("past", s.released(waitFor("go")), step("ship"), waitFor("end"))) // its code changes
	s.signal("job", "go", "1")
	s.signal("job", "go", "{")
	s.signal("past", "go", "{")
	s.start(options{})
	s.dies(nodes.Timeout, "job", "invalid_step")
	_, err := s.admin.Redo(s.Context(), s.queue, client.ByID(s.ids["job"]), []string{"go"}, client.ReturnOptions{})
	must(s.T, err)
	s.waits("job", "go")
	s.signal("job", "go", "2")
	s.ends("job", 1)
	s.hasEntries("job", "signal:go signal:go~ step:charge signal:go")
	s.counts("got job go 2", 1)

	s.waits("past", "end")
	s.release()
	s.signal("past", "end", "")
	s.dies(nodes.Timeout, "past", "invalid_step")
	s.retry("past")
	s.hasEntries("past", "signal:go step:ship signal:end")
}
