//go:build system

package contract

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Each of these programs looks right, and would lose or repeat work without its rule.
func TestSystemWorkerStepsObviousPrograms(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "9 a question before its wait", run: unsentQuestionIsInvalid},
		check{name: "11 a renamed wait", run: renamedWaitIsHeld},
		check{name: "11 a renamed wait behind a new step", run: renamedWaitBehindANewStepIsHeld},
		check{name: "11 a skipped wait", run: skippedWaitIsNotHeld},
		check{name: "11 a renamed step with a used try", run: renamedTriedStepIsHeld},
		check{name: "15 a refund before a failure", run: refundGoesOutWithTheFailure},
		check{name: "21 a commit beside a charge", run: commitWaitsForTheCharge},
	)
}

func unsentQuestionIsInvalid(s *scene) {
	s.createForSteps(3)
	ask := "send " + s.childQueue().queue + " 1"
	s.send(flow("asks", ask, waitFor("answer")), flow("sleeps", ask, wait("pause", 0)))
	s.start(options{})
	s.isInvalid("asks", "step")
	s.ends("sleeps", 0)
}

// The signal of one job ends its wait, and that of the other one has come early.
func renamedWaitIsHeld(s *scene) {
	s.createForSteps(1)
	approval := s.released(waitFor("sign-off")).orElse(waitFor("approval"))
	s.send(flow("woken", approval), flow("early", approval, wait("pause", 3600)))
	s.signal("early", "approval", "")
	s.start(options{})
	s.waits("woken", "approval")
	s.waits("early", "pause")
	s.release()
	s.signal("woken", "approval", "")
	s.retry("early") // ends its sleep
	s.dies(nodes.Timeout, "woken", "code_changed")
	s.dies(nodes.Timeout, "early", "code_changed")
}

// The new step is saved in the same run as the wait, or in an earlier one.
func renamedWaitBehindANewStepIsHeld(s *scene) {
	s.createForSteps(1)
	charge := s.childQueue().charge()
	deploy := func(added ...any) op { return s.released(added...).orElse(waitFor("approval")) }
	s.send(
		flow("same", charge, deploy(step("screen"), waitFor("sign-off"))),
		flow("later", charge, deploy(step("screen"), wait("pause", 0), waitFor("sign-off"))),
	)
	s.start(options{})
	s.waits("same", "approval")
	s.waits("later", "approval")
	s.release()
	s.signal("same", "approval", "")
	s.signal("later", "approval", "")
	s.dies(nodes.Timeout, "same", "code_changed")
	s.dies(nodes.Timeout, "later", "code_changed")
}

// The handler waits only while the order is unpaid.
func skippedWaitIsNotHeld(s *scene) {
	s.createForSteps(1)
	charge, paid := s.childQueue().charge(), s.released().orElse(waitFor("paid"))
	s.send(
		flow("plain", paid, step("ship"), waitFor("delivered")),
		flow("committed", charge, paid, ship(), waitFor("delivered")),
		flow("undoable", paid, charge, waitFor("delivered")),
	)
	s.start(options{})
	jobs := []string{"plain", "committed", "undoable"}
	for _, job := range jobs {
		s.waits(job, "paid")
	}
	s.release()
	for _, job := range jobs {
		s.signal(job, "paid", "")
		s.waits(job, "delivered")
	}
}

func renamedTriedStepIsHeld(s *scene) {
	s.createForSteps(2)
	charge := step("charge", s.untilReleased(), "fail timeout").with("attempts", 2)
	s.send(flow("job", has("charge"), s.released(step("pay")).orElse(charge)))
	s.start(options{})
	s.prints(nodes.Timeout, "run job charge")
	s.release()
	s.dies(nodes.Timeout, "job", "code_changed")
	s.counts("run job pay", 0)
	s.shows("has job charge", "false | true")
}

func refundGoesOutWithTheFailure(s *scene) {
	s.createForSteps(1)
	receipts, refunds := s.childQueue(), s.childQueue()
	pack := try(step("pack", s.released().orElse("give-up sold-out"))).orElse("send " + refunds.queue + " 1")
	s.send(flow("job", "send "+receipts.queue+" 1", pack.with("errors", true), step("ship")))
	s.start(options{})
	s.dies(nodes.Timeout, "job", "sold-out")
	s.release()
	s.retry("job")
	s.dies(nodes.Timeout, "job", "sold-out")
	s.counts("begin job", 2)
	s.counts("run job ship", 0)
	refunds.leaves(1)
	receipts.leaves(0)
}

func commitWaitsForTheCharge(s *scene) {
	s.createForSteps(1)
	refunds := s.childQueue()
	charge := func(end string) op { return background(step("charge", "sleep 2", end).with("queue", refunds.queue)) }
	s.send(flow("paid", charge("ok"), ship()), flow("declined", charge("give-up declined"), ship()))
	s.start(options{slots: 2})
	s.ends("paid", 0)
	s.hasEntries("paid", "compensation:charge step:charge commit:ship step:ship")
	s.rollsBack("declined")
	s.counts("run declined ship", 0)
}
