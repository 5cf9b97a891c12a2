//go:build system

package contract

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The numbers are those of the rules of steps. Rule 12 needs no node, so the tests of each library check it.
func TestSystemWorkerSteps(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "1 a killed worker repeats no saved step", run: killedBetweenSteps},
		check{name: "2 a step that was not saved runs again", run: killedInStep},
		check{name: "4 values pass through JSON", run: valuesPassThroughJSON},
		check{name: "5 entries are found by kind and name", run: entriesHaveKindAndName},
		check{name: "6 attempts", run: stepHasItsOwnAttempts},
		check{name: "6 an uncaught failure", run: retryRepeatsTheFailure},
		check{name: "6 a crash in the last attempt", run: crashIsNoStepFailure},
		check{name: "6 a time limit uses the attempts of a step", run: timeLimitUsesAttemptsOfStep},
		check{name: "7 a swallowed end holds", run: swallowedEndHolds},
		check{name: "7 a wait holds in a hang", run: swallowedEndHoldsInHang},
		check{name: "8 running steps are saved", run: runningStepIsSaved},
		check{name: "8 a last failure waits for other steps", run: lastFailureWaits},
		check{name: "8 two last failures", run: retryRepeatsBothFailures},
		check{name: "8 saved steps keep their order", run: savedStepsKeepOrder, applies: withOneLoop},
		check{name: "9 a signal that does not fit", run: redoSkipsUnfitSignal},
		check{name: "10 stop", run: stopBetweenSteps},
		check{name: "10 time limit", run: timeLimitIsForEachRun},
		check{name: "11 a change that reaches the newest record", run: codeChangesDuringWait},
		check{name: "a cancelled job saves nothing", run: cancelledInStep},
	)
}

func runLibraryChecks(t *testing.T, checks ...check) {
	for i := range checks {
		if checks[i].applies == nil {
			checks[i].applies = ofLibrary
		}
	}
	runChecks(t, checks...)
}

// orderFlows has each kind of entry, with one slot for the parent and its children.
func orderFlows(s *scene) {
	s.createForSteps(1)
	s.allow("send", s)
	s.send(flow("order", step("charge").with("value", op{"id": 7}), waitFor("approval"),
		s.callMany("labels", "c1 result 1", "c2 ok"), wait("delivery", 0), step("review")))
	s.start(options{})
	s.waits("order", "approval")
	s.signal("order", "approval", `{"by":"ada"}`)
	s.ends("order", 0)
	s.counts("begin order", 4)
	s.shows("run order", "charge true | review true")
	s.counts(`got order charge {"id":7}`, 4)
	s.counts(`got order approval {"by":"ada"}`, 3)
	s.shows("got order labels", "[1,null] | [1,null]")
	s.hasEntries("order", "step:charge signal:approval call:labels child:labels child:labels sleep:delivery step:review")
}

func killedBetweenSteps(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("a").with("value", 1), s.untilReleased(), step("b")))
	w := s.start(options{visibility: 4})
	s.prints(nodes.Timeout, "got job a")
	must(s.T, w.Kill())
	s.hasEntries("job", "step:a") // the step returns only after its save
	s.release()
	s.start(options{})
	s.ends("job", 1)
	s.shows("run job", "a false | b false")
	s.shows("got job a", "1 | 1")
}

func killedInStep(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("a"), step("b", s.untilReleased())))
	w := s.start(options{visibility: 4})
	s.prints(nodes.Timeout, "run job b")
	must(s.T, w.Kill())
	s.hasEntries("job", "step:a")
	s.start(options{})
	within(s.T, nodes.Timeout, "the step runs again", func() bool { return len(s.events("run job b")) == 2 })
	s.release()
	s.ends("job", 1)
	s.counts("run job a", 1)
}

func valuesPassThroughJSON(s *scene) {
	s.createForSteps(1)
	const largest = client.MaxStepBytes - len(`""`)
	s.send(flow("job", step("none"), step("list").with("value", []any{1, "a", false}),
		step("largest").with("size", largest), wait("again", 0)))
	s.start(options{})
	s.ends("job", 0)
	once := fmt.Sprint(`none null | list [1,"a",false] | largest `, largest)
	s.shows("got job", once+" | "+once+" | again null")
	s.counts("run job", 3)
}

func entriesHaveKindAndName(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", step("x").with("value", 1), wait("x", 0), waitFor("x"), wait("x", 0), waitFor("x")))
	s.signal("job", "x", "2") // early
	s.start(options{})
	within(s.T, nodes.Timeout, "the second signal is missing", func() bool {
		m := s.message("job")
		return m.StepCount == 4 && m.Waiting != nil
	})
	s.signal("job", "x", "3")
	s.ends("job", 0)
	s.counts("run job", 1)
	s.shows("got job x", "1 | 1 | null | 2 | 1 | null | 2 | null | 1 | null | 2 | null | 3")
	s.hasEntries("job", "signal:x step:x sleep:x sleep:x signal:x")
}

func stepHasItsOwnAttempts(s *scene) {
	s.createForSteps(3)
	s.send(flow("job",
		try(step("queue", "fail boom").with("attempts", 5)).orElse(step("undo")),
		try(step("own", "panic").with("attempts", 2)), try(step("never", "give-up boom")), wait("again", 0)))
	s.start(options{})
	s.ends("job", 3)
	s.shows("run job", "queue false | queue false | queue true | undo false | own false | own false | never false")
	s.hasEntries("job", "step:queue! step:undo step:own! step:never! sleep:again")
	s.counts("caught job step queue", 3)
	s.counts("caught job step never", 2)
	if m := s.message("job"); len(m.Steps) == 0 || !strings.Contains(m.Failures[0].Error, "boom") || !strings.Contains(m.Steps[0].Error, "boom") {
		s.Errorf("a failure lacks the error of its step: %+v and %+v", m.Failures, m.Steps)
	}
}

func retryRepeatsTheFailure(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("charge"), step("ship", s.released().orElse("give-up boom"))),
		flow("late", waitFor("approval").with("seconds", 0)))
	s.start(options{})
	s.dies(nodes.Timeout, "job", "ship")
	s.dies(nodes.Timeout, "late", "approval")
	s.release()
	s.signal("late", "approval", "true")
	s.retry("job")
	s.retry("late")
	s.ends("job", 1)
	s.ends("late", 1)
	s.shows("run job", "charge false | ship false | ship false")
	s.hasEntries("job", "step:charge step:ship!~ step:ship")
	s.shows("got late approval", "true")
}

func crashIsNoStepFailure(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", try(step("a", "crash")).orElse(step("undo"))))
	s.supervise(options{visibility: 4})
	s.dies(nodes.Timeout, "job", "")
	s.counts("run job", 1)
	s.hasEntries("job", "")
}

func swallowedEndHolds(s *scene) {
	s.createForSteps(0)
	s.send(flow("waits", swallow(waitFor("go")), swallow(step("later"))),
		flow("fails", swallow(step("a", "fail boom").with("attempts", 2)), swallow(step("later"))))
	s.start(options{})
	s.waits("waits", "go")
	s.ends("fails", 1)
	s.shows("run fails", "a false | a false | later false")
	s.counts("end waits", 1) // the job has succeeded, as far as it knows
	s.counts("run waits", 0)
	s.signal("waits", "go", "")
	s.ends("waits", 0)
	s.shows("got waits", "go null | later null")
}

func swallowedEndHoldsInHang(s *scene) {
	s.createForSteps(0)
	s.send(flow("waits", swallow(waitFor("go")), s.hang()+" 100"), flow("invalid", swallow(step("")), s.hang()+" 100"))
	s.start(options{slots: 2, timeLimit: 2})
	s.waits("waits", "go")
	s.dies(nodes.Timeout, "invalid", "invalid_step")
	if m := s.message("waits"); len(m.Failures) > 0 {
		s.Errorf("the job has failed with %+v", m.Failures)
	}
	s.counts("begin", 2)
}

func runningStepIsSaved(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", background(step("slow", s.untilReleased())), step("beside"), step("fails", s.released().orElse("fail boom"))))
	s.start(options{})
	s.prints(nodes.Timeout, "run job fails")
	time.Sleep(time.Second)
	if m := s.message("job"); m.State != client.Leased || len(m.Failures) > 0 {
		s.Errorf("the job is %s with the failures %+v, while a step runs", m.State, m.Failures)
	}
	s.release()
	s.ends("job", 1)
	s.counts("run job slow", 1)
	s.hasEntries("job", "step:beside step:slow step:fails")
}

func savedStepsKeepOrder(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", together(step("slow", s.untilReleased()), step("quick")), wait("replay", 0)))
	s.start(options{})
	s.prints(nodes.Timeout, "got job quick")
	s.release()
	s.ends("job", 0)
	s.shows("got job", "quick null | slow null | quick null | slow null | replay null")
}

func stopBetweenSteps(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", step("a", s.untilReleased()), step("b")), flow("slow", try(step("a", "sleep 600")).orElse(step("undo"))))
	w := s.start(options{slots: 2, drainTime: 4})
	s.prints(nodes.Timeout, "run job a")
	s.prints(nodes.Timeout, "run slow a")
	must(s.T, w.Signal(syscall.SIGTERM))
	time.Sleep(time.Second)
	s.release()
	s.stops(3*time.Second+margin, w)
	s.counts("run", 2)
	s.hasEntries("job", "step:a")
	s.hasEntries("slow", "") // the stop has ended its last attempt, which is no failure of the step
	s.isUnused("job")
	s.isUnused("slow")
}

func timeLimitIsForEachRun(s *scene) {
	s.createForSteps(1)
	s.send(flow("runs", step("a", "sleep 2"), wait("x", 1), step("b", "sleep 2"), wait("x", 0), step("c", "sleep 2")),
		flow("hangs", try(step("a", "sleep 600")).orElse(step("undo"))))
	s.start(options{slots: 2, timeLimit: 5})
	s.dies(nodes.Timeout, "hangs", "time limit")
	s.ends("runs", 0)
	s.hasEntries("hangs", "")
}

func codeChangesDuringWait(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", s.released(step("second"), step("first"), step("new"), has("first"), has("last")).
		orElse(step("first").with("value", 1), step("removed"), step("second").with("value", 2)), waitFor("go"), step("last")))
	s.start(options{})
	s.waits("job", "go")
	s.release()
	s.signal("job", "go", "")
	s.ends("job", 0)
	s.shows("run job", "first true | removed true | second true | new true | last true")
	s.shows("got job first", "1 | 1")
	s.shows("got job second", "2 | 2")
	s.shows("has job", "first true | last false")
}

func cancelledInStep(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", swallow(step("a", s.untilReleased())), step("b")))
	s.start(options{})
	s.prints(nodes.Timeout, "run job a")
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["job"])))
	s.release()
	s.send("next ok")
	s.ends("next", 0)
	s.counts("run job", 1)
	s.counts("got job", 0)
	s.hasEntries("job", "")
}
