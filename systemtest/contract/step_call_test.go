//go:build system

package contract

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerStepsCalls(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "the items change", run: itemsChange},
		check{name: "a result would reach another item", run: otherItemsAreInvalid},
		check{name: "a repeated call needs no records", run: repeatedCallNeedsNoRecords},
		check{name: "a parent without room frees its slot", run: parentIsPostponed},
	)
}

// changeItems runs jobs that call children with the results 1, 2 and a failure, and replay that
// call with other items. The calls have the names of their jobs.
func (s *scene) changeItems(later map[string][]string) {
	s.create(client.QueueSettings{KeepFinished: 3600})
	children := s.childQueue()
	for job, items := range later {
		first := children.callMany(job, "a result 1", "b result 2", "c fail boom").with("errors", true)
		s.send(flow(job, s.released(first.with("items", items)).orElse(first), waitFor("go")))
	}
	s.start(options{more: []*scene{children}})
	for job := range later {
		s.waits(job, "go")
	}
	s.release()
	for job := range later {
		s.signal(job, "go", "")
	}
}

func itemsChange(s *scene) {
	s.changeItems(map[string][]string{"rotated": {"c fail boom", "a result 1", "b result 2"}, "emptied": {}})
	s.ends("rotated", 0)
	s.shows("got rotated rotated", "[1,2,failed] | [failed,1,2]")
	s.ends("emptied", 0)
	s.counts("got emptied emptied [1,2,failed]", 2)
}

func otherItemsAreInvalid(s *scene) {
	later := map[string][]string{
		"shifted":  {"new ok", "a result 1", "b result 2"},
		"longer":   {"a result 1", "b result 2", "c fail boom", "new ok"},
		"replaced": {"a result 1", "new ok", "c fail boom"},
	}
	s.changeItems(later)
	for job := range later {
		s.isInvalid(job, "the list in a step")
	}
}

func repeatedCallNeedsNoRecords(s *scene) {
	s.createForSteps(0)
	children := s.childQueue()
	s.send(flow("job", children.callMany("labels", short("c", client.MaxChildren)...)))
	s.start(options{})
	s.waits("job", "labels")
	_, err := s.admin.PurgeQueue(s.Context(), children.queue)
	must(s.T, err)
	s.dies(nodes.Timeout, "job", "labels")
	s.retry("job")
	s.waits("job", "labels")
	children.leaves(client.MaxChildren)
}

func parentIsPostponed(s *scene) {
	target := s.fullTarget()
	s.send(flow("job", target.callMany("both", "c1 ok", "c2 ok")), "next ok")
	w := s.start(options{})
	s.ends("next", 0)
	s.warns(w, "job", target.queue)
	_, err := s.admin.PurgeQueue(s.Context(), target.queue)
	must(s.T, err)
	s.hasSentBoth(target)
}

// hasSentBoth checks that a parent which had to wait for room shows no trace of that.
func (s *scene) hasSentBoth(target *scene) {
	s.Helper()
	target.leaves(2)
	s.waits("job", "both")
	if m := s.message("job"); len(m.Failures) > 0 || strings.Contains(m.Progress, target.queue) {
		s.Errorf("the job has the progress %q and the failures %+v", m.Progress, m.Failures)
	}
}
