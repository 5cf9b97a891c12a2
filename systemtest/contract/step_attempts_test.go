//go:build system

package contract

import (
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerStepsAttempts(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "a failing neighbour adds no try", run: neighbourAddsNoTry},
		check{name: "a time limit before a step uses no try", run: earlierTimeLimitUsesNoTry},
		check{name: "a crash uses a try", run: crashUsesTry},
		check{name: "the last try runs alone after a crash", run: lastTryRunsAlone},
		check{name: "a dead letter's first step is recorded", run: retryStaysWithTheDeadLetterHandler},
		check{name: "a snooze uses no try", run: snoozeUsesNoTry},
		check{name: "a stop uses no try", run: stopUsesNoTry},
	)
}

func neighbourAddsNoTry(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", background(step("mail", "sleep 1", "fail down").with("attempts", 3)),
		try(step("pay", "fail declined").with("attempts", 1))))
	s.start(options{})
	s.ends("job", 2)
	s.counts("run job mail", 3)
	s.counts("run job pay", 1)
}

func earlierTimeLimitUsesNoTry(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", s.released().orElse(step("slow", "sleep 600")), try(step("ship").with("attempts", 1))))
	s.start(options{timeLimit: 3})
	s.prints(nodes.Timeout, "run job slow")
	s.release()
	s.ends("job", 1)
	s.hasEntries("job", "step:ship")
}

// The killed process is the worker, or its child process if it has some.
func crashUsesTry(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", try(step("pay", s.untilReleased()).with("attempts", 1)).orElse(step("undo"))))
	s.start(options{visibility: 4})
	s.prints(nodes.Timeout, "run job pay")
	must(s.T, syscall.Kill(s.begins("job")[0], syscall.SIGKILL))
	s.release()
	s.start(options{})
	s.ends("job", 1)
	s.counts("run job pay", 1)
	s.hasEntries("job", "step:pay! step:undo")
}

// The neighbour keeps the second worker busy, so it puts the lone job off.
func lastTryRunsAlone(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("pay", s.untilReleased()).with("attempts", 2)))
	first := s.start(options{visibility: 4})
	s.prints(nodes.Timeout, "run job pay")
	s.send(s.waiting("neighbour"))
	second := s.start(options{slots: 2})
	s.begins("neighbour")
	must(s.T, first.Kill())
	s.logs(second, "must run alone")
	s.release()
	s.ends("job", 1)
	s.counts("run job pay", 2)
}

func retryStaysWithTheDeadLetterHandler(s *scene) {
	s.createForSteps(1)
	source := s.queue + "-source"
	_, err := s.admin.CreateQueue(s.Context(), source, client.QueueSettings{DeadLetterQueue: s.queue})
	must(s.T, err)
	sent, err := s.admin.Send(s.Context(), source, client.Message{Body: flow("job", step("refund", "snooze"))})
	must(s.T, err)
	_, err = s.admin.Return(s.Context(), source, client.ByID(sent.MessageID), client.ReturnOptions{Dead: true})
	must(s.T, err)
	s.start(options{})
	s.prints(nodes.Timeout, "run job refund")
	_, err = s.admin.Return(s.Context(), s.queue, client.ByID(sent.MessageID), client.ReturnOptions{})
	must(s.T, err)
	_, err = s.admin.PeekOne(s.Context(), source, client.ByID(sent.MessageID))
	if !hasCode(err, client.CodeMessageNotFound) {
		s.Errorf("the dead letter has returned to its source: %v", err)
	}
}

func snoozeUsesNoTry(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("poll", s.released().orElse("snooze")).with("attempts", 1)))
	s.start(options{})
	within(s.T, nodes.Timeout, "the step runs again", func() bool { return len(s.events("run job")) > 1 })
	s.release()
	s.ends("job", 0)
}

func stopUsesNoTry(s *scene) {
	s.createForSteps(0)
	s.send(flow("job", step("pay", s.untilReleased()).with("attempts", 1)))
	w := s.start(options{drainTime: 1})
	s.prints(nodes.Timeout, "run job pay")
	must(s.T, w.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, w)
	s.release()
	s.start(options{})
	s.ends("job", 0)
	s.counts("run job pay", 2)
}
