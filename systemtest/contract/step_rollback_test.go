//go:build system

package contract

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerStepsRollback(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "21 and 22 options are stored before a try", run: optionsAreStoredBeforeATry},
		check{name: "23 and 24 which failures roll back", run: onlyOwnFailuresRollBack},
	)
}

// createForRollbacks creates the scene's queue, and returns a queue for compensations.
func (s *scene) createForRollbacks() *scene {
	s.Helper()
	s.create(client.QueueSettings{MaxAttempts: 3, RetryDelay: -1, KeepFinished: 3600})
	return s.childQueue()
}

// charge is a step whose compensation goes to the queue of s.
func (s *scene) charge(do ...any) op { return step("charge", do...).with("queue", s.queue) }

func ship(do ...any) op { return step("ship", do...).with("commit", true).with("attempts", 1) }

func (s *scene) rollsBack(job string) {
	s.Helper()
	within(s.T, nodes.Timeout, "job "+job+" is rolled back", func() bool {
		m := s.message(job)
		return m.RolledBack()
	})
}

func (s *scene) holdsCompensation(job string) {
	s.Helper()
	if m := s.message(job); m.Rollback == nil || m.Rollback.Compensations != 1 || m.RolledBack() {
		s.Errorf("job %s does not hold one compensation: %s", job, describe(m))
	}
}

func optionsAreStoredBeforeATry(s *scene) {
	refunds, forbidden := s.createForRollbacks(), s.another(client.QueueSettings{})
	s.start(options{})
	s.send(flow("refused", forbidden.charge(), ship()))
	s.dies(nodes.Timeout, "refused", forbidden.queue)
	s.counts("run refused", 0)

	s.send(flow("job", swallow(refunds.charge(s.untilReleased())), swallow(ship()), step("mail")))
	s.prints(nodes.Timeout, "run job charge")
	s.holdsCompensation("job")
	_, err := s.admin.Stop(s.Context(), s.queue, client.ByID(s.ids["job"]), "")
	must(s.T, err)
	refunds.leaves(0)
	s.release()
	s.rollsBack("job")
	refunds.leaves(1)
	s.counts("run job", 1)
}

func onlyOwnFailuresRollBack(s *scene) {
	refunds := s.createForRollbacks()
	s.start(options{})
	ownFailures := map[string]any{
		"gives-up":  "give-up no stock",
		"step":      step("pack", "give-up no box"),
		"timeout":   waitFor("approval").with("seconds", 0),
		"no-effect": ship("give-up wrong address"),
	}
	for job, failure := range ownFailures {
		s.send(flow(job, refunds.charge(), failure))
		s.rollsBack(job)
	}

	s.send(flow("outage", refunds.charge(), step("pack", "fail boom").with("attempts", 1)))
	s.dies(nodes.Timeout, "outage", "boom")
	s.holdsCompensation("outage")

	s.send(flow("mistake", refunds.charge(), step("twice"), step("twice"), ship()))
	s.dies(nodes.Timeout, "mistake", "twice")
	s.holdsCompensation("mistake")

	s.send(flow("unknown", refunds.charge(), swallow(ship("fail no response")), "give-up caught"))
	s.dies(nodes.Timeout, "unknown", "commit_unknown")
	s.holdsCompensation("unknown")

	s.send(flow("shipped", refunds.charge(), ship(), "give-up no mail"))
	s.dies(nodes.Timeout, "shipped", "no mail")
	refunds.leaves(int64(len(ownFailures)))
}
