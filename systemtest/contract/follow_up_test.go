//go:build system

package contract

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rule 11. No queue limits the attempts, so only the worker can make a job dead.
func TestSystemFinishedJobDoesNotRunAgain(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "full queue", run: cardIsChargedOnce, applies: ofLibrary},
		check{name: "its own worker drains it", run: waitingJobFreesItsSlot, applies: ofLibrary},
		check{name: "stop", run: waitingJobsAreBoundedAndReturned, applies: ofLibrary},
		check{name: "rejected", run: rejectedFollowUpRunsOnce, applies: ofLibrary},
		check{name: "late queue and permission", run: followUpAwaitsItsTarget, applies: ofLibrary},
		check{name: "500", run: jobFansOut, applies: ofLibrary},
	)
}

// fullTarget creates the scene's queue, and a paused one for follow-up jobs that has its maximum length of 1.
func (s *scene) fullTarget() *scene {
	s.create(client.QueueSettings{KeepFinished: 3600})
	target := s.another(client.QueueSettings{MaxLength: 1, Paused: true})
	target.send("earlier ok")
	s.allow("send", target)
	return target
}

// sending returns the body of a job with n follow-up jobs for this queue.
func (s *scene) sending(name string, n int) string {
	return fmt.Sprint(name, " send ", s.queue, " ", n)
}

func (s *scene) waitsFor(target *scene, name string) {
	s.Helper()
	within(s.T, nodes.Timeout, "the progress of "+name+" names the full queue", func() bool {
		return strings.Contains(s.message(name).Progress, target.queue)
	})
}

func cardIsChargedOnce(s *scene) {
	const lease = 4
	target := s.fullTarget()
	s.send(target.sending("overflows", 1))
	s.start(options{slots: 2, visibility: lease, timeLimit: 2})
	s.isDone("overflows", "")
	s.send(target.sending("charge", 1))
	s.waitsFor(target, "charge")
	time.Sleep(2 * lease * time.Second) // the free slot would get the job after an expiry
	_, err := s.admin.PurgeQueue(s.Context(), target.queue)
	must(s.T, err)
	s.isDone("charge", "")
	s.ranOnce("overflows")
	s.ranOnce("charge")
	if m, sent := s.message("charge"), target.details().MessageCount; len(m.Failures) > 0 || sent != 1 {
		s.Errorf("%d follow-up jobs, after the failures %+v", sent, m.Failures)
	}
}

func waitingJobFreesItsSlot(s *scene) {
	target := s.fullTarget()
	s.allow("receive", target)
	s.send(target.sending("charge", 2))
	s.start(options{more: []*scene{target}, words: "shared"})
	s.waitsFor(target, "charge")
	_, err := s.admin.UpdateQueue(s.Context(), target.queue, client.QueueUpdate{Paused: new(false)})
	must(s.T, err)
	s.isDone("charge", "")
	target.leaves(0)
	for _, name := range []string{"earlier", "charge", "charge-1", "charge-2"} {
		s.ranOnce(name)
	}
}

func waitingJobsAreBoundedAndReturned(s *scene) {
	target := s.fullTarget()
	s.send(target.sending("a", 2), target.sending("b", 2), target.sending("c", 2))
	w := s.start(options{slots: 2, drainTime: 2})
	s.waitsFor(target, "a")
	s.waitsFor(target, "b")
	must(s.T, w.Signal(syscall.SIGTERM))
	time.Sleep(time.Second)
	if w.Exited() {
		s.Error("the worker has not waited for the drain time")
	}
	s.stops(time.Second+margin, w)
	if began := s.events("begin"); len(began) != 2 {
		s.Errorf("these jobs have begun in two slots: %q", began)
	}
	for _, name := range []string{"a", "b", "c"} {
		s.isUnused(name)
	}
}

func rejectedFollowUpRunsOnce(s *scene) {
	small, forbidden, missing := s.fullTarget(), s.another(client.QueueSettings{}), s.another(client.QueueSettings{})
	must(s.T, s.admin.DeleteQueue(s.Context(), missing.queue))
	s.allow("send", missing)
	s.send(missing.sending("missing", 1), forbidden.sending("forbidden", 1), small.sending("never-fits", 3))
	s.start(options{slots: 3})
	rejecting := map[string]*scene{"forbidden": forbidden, "never-fits": small}
	if s.awaitsQueues {
		s.isRetriedWithout(missing, "missing")
	} else {
		rejecting["missing"] = missing
	}
	for name, target := range rejecting {
		s.dies(nodes.Timeout, name, "follow-up")
		s.dies(nodes.Timeout, name, target.queue)
		s.ranOnce(name)
	}
}

// isRetriedWithout waits until a job runs again, and checks that its failure has named a missing queue.
func (s *scene) isRetriedWithout(missing *scene, job string) {
	s.Helper()
	within(s.T, nodes.Timeout, "job "+job+" is retried", func() bool { return len(s.events("begin "+job)) > 1 })
	reason := s.message(job).Failures[0].Error
	if !strings.HasPrefix(reason, "queue_not_found:") || !strings.Contains(reason, missing.queue) {
		s.Errorf("job %s has failed with %q, want queue_not_found for %s", job, reason, missing.queue)
	}
}

func followUpAwaitsItsTarget(s *scene) {
	s.create(client.QueueSettings{KeepFinished: 3600})
	forbidden, missing := s.another(client.QueueSettings{}), s.another(client.QueueSettings{})
	must(s.T, s.admin.DeleteQueue(s.Context(), missing.queue))
	s.allow("send", missing)
	s.send(missing.sending("missing", 1), forbidden.sending("forbidden", 1))
	s.start(options{slots: 2})
	s.waitsFor(missing, "missing")
	s.waitsFor(forbidden, "forbidden")
	_, err := s.admin.CreateQueue(s.Context(), missing.queue, client.QueueSettings{})
	must(s.T, err)
	_, err = admin.New(s.admin).UpdateAPIKey(s.Context(), s.key.ID, admin.APIKeyUpdate{Can: append(s.key.Can, "send "+forbidden.queue)})
	must(s.T, err)
	for name, target := range map[string]*scene{"missing": missing, "forbidden": forbidden} {
		s.isDone(name, "")
		s.ranOnce(name)
		target.leaves(1)
	}
}

func jobFansOut(s *scene) {
	s.create(client.QueueSettings{KeepFinished: 3600})
	target := s.another(client.QueueSettings{})
	s.allow("send", target)
	s.send(target.sending("most", client.MaxFanOut))
	s.start(options{})
	s.isDone("most", "")
	if sent := target.details().MessageCount; sent != client.MaxFanOut {
		s.Errorf("%d follow-up jobs", sent)
	}
}
