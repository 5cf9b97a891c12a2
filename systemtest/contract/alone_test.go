//go:build system

package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rules 2 and 4.
func TestSystemLoneJobSharesTheProcess(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "beside a long job", run: loneJobsWaitForLongJob, applies: ofLibrary},
		check{name: "many", run: manyLoneJobsLetOthersRun, applies: ofLibrary},
		check{name: "overlapping jobs", run: loneJobRunsBetweenOverlappingJobs, applies: ofLibrary},
		check{name: "commands and requests take free slots", run: retriesTakeFreeSlots, applies: func(v variant) bool { return !v.isLibrary }},
	)
}

// crashed sends jobs to an empty queue and receives them. The function lets their leases expire.
func (s *scene) crashed(bodies ...string) (expire func()) {
	s.send(bodies...)
	held, err := s.admin.Receive(s.Context(), s.queue, client.ReceiveOptions{Max: len(bodies), VisibilityTimeout: new(time.Hour)})
	if must(s.T, err); len(held) != len(bodies) {
		s.Fatalf("received %d of %d jobs", len(held), len(bodies))
	}
	return func() {
		for _, d := range held {
			must(s.T, s.admin.ChangeVisibility(s.Context(), s.queue, d.ReceiptHandle, time.Second))
		}
		for _, body := range bodies {
			within(s.T, nodes.Timeout, "the lease expires", func() bool { return len(s.message(nameOf(body)).Failures) > 0 })
		}
	}
}

func (s *scene) logs(w *nodes.Process, text string) {
	s.Helper()
	within(s.T, nodes.Timeout, "the worker logs "+text, func() bool { return strings.Contains(w.Output(), text) })
}

// begun returns the names of the jobs with a prefix, in the order of their starts.
func (s *scene) begun(prefix string) (names []string) {
	for _, words := range s.events("begin") {
		if strings.HasPrefix(words[0], prefix) {
			names = append(names, words[0])
		}
	}
	return names
}

// There are more lone jobs than slots.
func loneJobsWaitForLongJob(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 2, FIFO: true})
	expire := s.crashed(append(short("lone", 5), "lone/first fail no_paper")...)
	s.send(s.waiting("long"), "lone/second ok")
	w := s.start(options{slots: 4})
	s.begins("long")
	expire()
	s.send(short("other", 10)...)
	within(s.T, time.Second+2*margin, "the other jobs run", func() bool { return len(s.begun("other")) == 10 })
	s.logs(w, "must run alone")
	within(s.T, nodes.Timeout, "the job waits in the queue", func() bool { return s.message("lone/first").State == client.Delayed })
	if early := s.begun("lone"); len(early) > 0 {
		s.Errorf("the jobs %v have begun beside the long one", early)
	}
	s.release()
	s.dies(nodes.Timeout, "lone/first", "no_paper")
	s.leaves(1)
	if m, order := s.message("lone/first"), s.begun("lone/"); m.Attempts != 2 || !slices.Equal(order, []string{"lone/first", "lone/second"}) {
		s.Errorf("the group has run as %v, and its first job has used %d attempts", order, m.Attempts)
	}
}

func manyLoneJobsLetOthersRun(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 2})
	s.crashed("lone0 sleep 1", "lone1 sleep 1", "lone2 sleep 1", "lone3 sleep 1", "lone4 sleep 1")()
	s.send("other ok")
	s.start(options{slots: 2})
	s.leaves(0)
	if order := s.begun(""); len(order) != 6 || slices.Index(order, "other") > 2 {
		s.Errorf("the jobs have run in the order %v", order)
	}
}

// The process is never empty by itself, and the wait for its jobs takes more than half of a lease.
func loneJobRunsBetweenOverlappingJobs(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 2})
	expire := s.crashed("lone fail no_paper")
	bodies := []string{"first sleep 1", "second sleep 2"}
	for i := range 600 {
		bodies = append(bodies, fmt.Sprintf("other%d sleep 3", i))
	}
	s.send(bodies...)
	s.start(options{slots: 6, visibility: 4})
	s.begins("other5")
	expire()
	s.dies(3*time.Minute, "lone", "no_paper")
	s.ranOnce("lone")
}

// Such jobs do not run in the process of the worker, so none runs alone.
func retriesTakeFreeSlots(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 2})
	expire := s.crashed(s.waiting("retry1"), s.waiting("retry2"))
	s.send(s.waiting("long"))
	s.start(options{slots: 3})
	s.begins("long")
	expire()
	s.begins("retry1")
	s.begins("retry2")
	s.release()
	s.leaves(0)
}
