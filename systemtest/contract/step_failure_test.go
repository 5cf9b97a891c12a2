//go:build system

package contract

import (
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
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
	s.counts("run fails a", 2)
}

// The job dies of the step that fails later.
func retryRepeatsBothFailures(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", background(step("first", s.released().orElse("sleep 2", "give-up boom"))),
		step("second", s.released("sleep 1").orElse("sleep 3", "give-up boom"))))
	s.start(options{})
	s.dies(nodes.Timeout, "job", "second")
	s.release()
	s.retry("job")
	s.ends("job", 1)
	s.hasEntries("job", "step:first!~ step:second!~ step:first step:second")
}

func retrySkipsUnfitSignal(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("charge"), waitFor("go"), waitFor("go")),
		flow("past", s.released(waitFor("go")), step("ship"), waitFor("end"))) // its code changes
	s.signal("job", "go", "1")
	s.signal("job", "go", "{")
	s.signal("past", "go", "{")
	s.start(options{})
	s.dies(nodes.Timeout, "job", "invalid_step")
	s.retry("job")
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
