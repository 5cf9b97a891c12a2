//go:build system

package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func withQueues(v variant) bool { return v.isLibrary || v.hasProcesses }

// Rule 12.
func TestSystemQueuesShareSlots(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "five queues with four slots", run: fourSlotsRunFourJobs, applies: withQueues},
		check{name: "waiting is free", run: waitingForASlotUsesNothing, applies: ofLibrary},
	)
}

func TestSystemQueuesShareSlotsInOrder(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "in order", run: earlierQueueGoesFirst, applies: ofLibrary})
}

// queues creates the scene's queue and others, from which its workers can receive.
func (s *scene) queues(n int, settings client.QueueSettings) []*scene {
	s.create(settings)
	all := []*scene{s}
	for range n - 1 {
		all = append(all, s.another(settings))
	}
	s.allow("receive", all[1:]...)
	return all
}

// gated returns the body of a job that runs until its own release.
func (s *scene) gated(name string) string { return name + " wait " + filepath.Join(s.dir, name) }

// oneByOne releases n gated jobs, the oldest first, each when all slots are in use. It returns the first letters of the
// jobs that have begun.
func (s *scene) oneByOne(slots, n int) (order string) {
	s.Helper()
	for ended := range n {
		within(s.T, nodes.Timeout, "all slots are in use", func() bool { return len(s.events("begin")) >= ended+slots })
		time.Sleep(300 * time.Millisecond) // another job would begin
		began := s.events("begin")
		if len(began) > ended+slots {
			s.Fatalf("%d jobs run in %d slots", len(began)-ended, slots)
		}
		must(s.T, os.WriteFile(filepath.Join(s.dir, began[ended][0]), nil, 0o600))
	}
	for _, words := range s.events("begin") {
		order += words[0][:1]
	}
	return order
}

// fill sends gated jobs whose names begin with a for the first queue, b for the second one, and so on.
func fill(queues []*scene, jobs int) {
	for i, q := range queues {
		for n := range jobs {
			q.send(q.gated(fmt.Sprintf("%c%d", 'a'+i, n)))
		}
	}
}

func fourSlotsRunFourJobs(s *scene) {
	all := s.queues(5, client.QueueSettings{})
	fill(all, 10)
	s.start(options{slots: 4, more: all[1:], words: "shared"})
	order := s.oneByOne(4, 14)
	for _, queue := range "abcde" {
		if !strings.ContainsRune(order, queue) {
			s.Errorf("queue %c has had no turn: %s", queue, order)
		}
	}
}

// On a busy machine, a queue can seem empty for a moment. With turns, four of the first eight jobs would overtake.
func earlierQueueGoesFirst(s *scene) {
	all := s.queues(2, client.QueueSettings{})
	fill(all, 8)
	s.start(options{more: all[1:], words: "shared in-order long-turns"})
	if order := s.oneByOne(1, 11); strings.Count(order[:8], "b") > 2 || !strings.Contains(order, "b") {
		s.Errorf("the order is %s", order)
	}
}

// The rate allows a few deliveries in vain, but not one each second.
func waitingForASlotUsesNothing(s *scene) {
	all := s.queues(2, client.QueueSettings{MaxAttempts: 1, KeepFinished: 3600, MaxPerPeriod: 4, RatePeriod: 3600})
	s.send("first sleep 2", "second sleep 2", "third sleep 2")
	s.start(options{timeLimit: 4, more: all[1:], words: "shared in-order"})
	s.begins("first")
	all[1].send("late sleep 2")
	for _, name := range []string{"first", "second", "third"} {
		s.isDone(name, "")
	}
	all[1].isDone("late", "")
	s.ranOnce("late")
}

func TestSystemJobThatHasNotBegunUsesNoRate(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "the worker stalls", run: func(s *scene) {
		s.create(client.QueueSettings{KeepFinished: 3600, MaxPerPeriod: 2, RatePeriod: 3600})
		s.send("first ok")
		w := s.start(options{visibility: 8})
		s.isDone("first", "")
		time.Sleep(time.Second) // the worker asks for the next job
		must(s.T, w.Signal(syscall.SIGSTOP))
		s.send("late ok")
		time.Sleep(5 * time.Second) // half of its lease is over
		must(s.T, w.Signal(syscall.SIGCONT))
		s.isDone("late", "")
	}})
}

// Rule 13.
func TestSystemWorkerEndsWhenEmpty(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "follow-up jobs", run: followUpsAreNotMissed, applies: ofLibrary},
		check{name: "paused and delayed", run: pausedAndDelayedJobsStay, applies: ofLibrary},
		check{name: "job of another worker", run: leasedJobIsWaitedFor, applies: ofLibrary},
	)
}

func followUpsAreNotMissed(s *scene) {
	all := s.queues(2, client.QueueSettings{})
	s.allow("send", s)
	all[1].send("slow sleep 1", s.sending("parent", 3))
	s.stops(nodes.Timeout, s.start(options{more: all[1:], words: "until-empty"}))
	for _, name := range []string{"slow", "parent", "parent-1", "parent-2", "parent-3"} {
		s.ranOnce(name)
	}
	if left := s.details().MessageCount + all[1].details().MessageCount; left > 0 {
		s.Errorf("%d messages are left", left)
	}
}

func pausedAndDelayedJobsStay(s *scene) {
	s.create(client.QueueSettings{Delay: 900})
	paused := s.another(client.QueueSettings{Paused: true})
	s.allow("receive", paused)
	s.send("delayed ok")
	paused.send("paused ok")
	s.stops(nodes.Timeout, s.start(options{more: []*scene{paused}, words: "shared until-empty"}))
	if began := s.events("begin"); len(began) > 0 {
		s.Errorf("these jobs have begun: %q", began)
	}
}

func leasedJobIsWaitedFor(s *scene) {
	s.create(client.QueueSettings{})
	s.send("theirs ok", "ours ok")
	theirs, err := s.admin.Receive(s.Context(), s.queue, client.ReceiveOptions{VisibilityTimeout: new(time.Hour)})
	must(s.T, err)
	w := s.start(options{words: "until-empty"})
	s.leaves(1)
	time.Sleep(3 * time.Second) // the worker would end
	_, err = s.admin.Return(s.Context(), s.queue, client.ByReceipt(theirs[0].ReceiptHandle), client.ReturnOptions{})
	must(s.T, err)
	s.stops(nodes.Timeout, w)
	s.ranOnce("theirs")
}

// Rule 14.
func TestSystemJobKnowsItsHistory(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "in a dead-letter queue", applies: ofLibrary, run: func(s *scene) {
		refunds := s.another(client.QueueSettings{MaxAttempts: 2, RetryDelay: -1, FreshAttempts: true})
		s.create(client.QueueSettings{MaxAttempts: 2, RetryDelay: -1, DeadLetterQueue: refunds.queue})
		s.allow("receive", refunds)
		s.send("ship history")
		s.start(options{more: []*scene{refunds}})
		within(s.T, nodes.Timeout, "the job is dead", func() bool { return refunds.details().Dead == 1 })
		want := fmt.Sprintf("[[false 0 - -] [true 1 - failure-1] [false 2 %[1]s failure-2] [true 3 %[1]s failure-3]]", s.queue)
		if got := fmt.Sprint(s.events("history ship")); got != want {
			s.Errorf("got %s, want %s", got, want)
		}
	}})
}
