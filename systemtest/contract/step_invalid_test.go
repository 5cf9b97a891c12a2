//go:build system

package contract

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// No queue limits the attempts, so only the worker can make a job dead.
func TestSystemWorkerStepsInvalid(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "3 values and names", run: badValueRunsOnce},
		check{name: "3 a value without a type that is not JSON", run: unsavableValueIsLeftOut},
		check{name: "3 no free entry", run: fullJobRunsNoStep},
		check{name: "3 a dead letter has more entries", run: deadLetterHasMoreRoom},
		check{name: "9 mistakes", run: mistakeRunsOnce},
		check{name: "children", run: badCallRunsOnce},
		check{name: "a child in its parent's FIFO group", run: childNeedsAnotherGroup},
		check{name: "too many signals", run: signalsLeaveRoomForSteps},
	)
}

// mistake is a job that is dead after one run.
type mistake struct {
	job     string
	ops     []any
	named   string // in its reason
	runs    int    // of the functions of its steps
	entries string
}

// makes runs jobs with mistakes. Each one catches failures and has a later step, which must not run.
func (s *scene) makes(mistakes ...mistake) {
	s.Helper()
	for _, m := range mistakes {
		s.send(flow(m.job, swallow(try(m.ops...)), step("later")))
	}
	s.start(options{slots: 2})
	for _, m := range mistakes {
		s.isInvalid(m.job, m.named)
		s.counts("begin "+m.job, 1)
		s.counts("run "+m.job, m.runs)
		s.counts("caught "+m.job, 0)
		s.hasEntries(m.job, m.entries)
	}
}

func (s *scene) isInvalid(job, named string) {
	s.Helper()
	s.dies(nodes.Timeout, job, named)
	if failures := s.message(job).Failures; len(failures) != 1 || !strings.HasPrefix(failures[0].Error, "invalid_step:") {
		s.Errorf("job %s has failed with %+v, want invalid_step once", job, failures)
	}
}

func badValueRunsOnce(s *scene) {
	s.createForSteps(0)
	var five []any
	for i := range 5 {
		five = append(five, step(fmt.Sprint("part", i)).with("size", 250_000))
	}
	long := strings.Repeat("é", client.MaxStepNameBytes/2+1)
	s.makes(
		mistake{job: "large", ops: []any{step("photo").with("size", client.MaxStepBytes)}, named: "photo", runs: 1},
		mistake{job: "sum", ops: five, named: "part4", runs: 5, entries: "step:part0 step:part1 step:part2 step:part3"},
		mistake{job: "empty", ops: []any{step("")}},
		mistake{job: "long", ops: []any{step(long)}},
		mistake{job: "long-wait", ops: []any{waitFor(long)}},
	)
}

func unsavableValueIsLeftOut(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", step("socket").with("special", "not-json"), wait("replay", 0)))
	s.start(options{})
	s.ends("job", 0)
	s.counts("run job socket", 1)
	if saved := s.message("job").Steps[0].Value; !strings.Contains(saved, `"$unsaved"`) {
		s.Errorf("the step has saved %s, want a placeholder", saved)
	}
}

func mistakeRunsOnce(s *scene) {
	s.createForSteps(0)
	s.allow("send", s)
	s.makes(
		mistake{job: "repeated", ops: []any{step("twice"), step("twice")}, named: "twice", runs: 1, entries: "step:twice"},
		mistake{job: "call", ops: []any{step("twice"), s.call("twice", "c ok")}, named: "twice", runs: 1, entries: "step:twice"},
		mistake{job: "step-in-step", ops: []any{step("outer", step("inner"))}, named: "inner", runs: 1},
		mistake{job: "wait-in-step", ops: []any{step("outer", wait("inner", 0))}, named: "inner", runs: 1},
		mistake{job: "restart-in-step", ops: []any{step("outer", "restart next ok")}, named: "restart", runs: 1},
		mistake{job: "no-names", ops: []any{waitAny()}},
	)
}

func badCallRunsOnce(s *scene) {
	small, forbidden, missing := s.fullTarget(), s.another(client.QueueSettings{}), s.another(client.QueueSettings{})
	must(s.T, s.admin.DeleteQueue(s.Context(), missing.queue))
	s.allow("send", missing, s)
	s.send(flow("missing", swallow(try(missing.call("labels", "c ok"))), step("later")))
	s.makes(
		mistake{job: "forbidden", ops: []any{forbidden.call("labels", "c ok")}, named: "labels"},
		mistake{job: "never-fits", ops: []any{small.callMany("labels", short("c", 3)...)}, named: "labels"},
		mistake{job: "too-many", ops: []any{s.callMany("labels", short("c", client.MaxChildren+1)...)}, named: "labels"},
	)
	if s.awaitsQueues {
		s.isRetriedWithout(missing, "missing")
	} else {
		s.isInvalid("missing", "labels")
		s.counts("begin missing", 1)
	}
	s.counts("run missing", 0)
	s.counts("caught missing", 0)
	s.hasEntries("missing", "")
}

func childNeedsAnotherGroup(s *scene) {
	s.create(client.QueueSettings{FIFO: true, KeepFinished: 3600})
	s.allow("send", s)
	s.send(flow("a/own", s.call("label", "c1 ok").with("group", "a")), flow("b/other", s.call("label", "c2 result 2").with("group", "c")))
	s.start(options{})
	s.isInvalid("a/own", "FIFO group")
	s.ends("b/other", 0)
	s.counts("begin a/own", 1)
	s.counts("begin c1", 0)
	s.shows("got b/other", "label [2]")
}

func signalsLeaveRoomForSteps(s *scene) {
	const maxSignals, senders, size = 1000, 50, 250_000
	s.createForSteps(1)
	part := func(name string) op { return step(name).with("size", size) }
	s.send(flow("many", step("a"), waitFor("go"), wait("again", 0), step("b")), flow("large", part("a"), part("b"), part("c"), part("d")))
	signal := func(job, value string) error {
		_, err := s.admin.Signal(s.Context(), s.queue, client.ByID(s.ids[job]), "go", value)
		return err
	}
	var running sync.WaitGroup
	errs := make([]error, maxSignals)
	for first := range senders {
		running.Go(func() {
			for i := first; i < maxSignals; i += senders {
				errs[i] = signal("many", "1")
			}
		})
	}
	running.Wait()
	large := strconv.Quote(strings.Repeat("x", size))
	must(s.T, errors.Join(append(errs, signal("large", large), signal("large", large))...))
	for job, value := range map[string]string{"many": "2", "large": large} {
		if err := signal(job, value); !hasCode(err, client.CodeLimitReached) {
			s.Errorf("one more signal for job %s: %v", job, err)
		}
	}
	s.start(options{})
	s.ends("many", 0)
	s.ends("large", 0)
	s.shows("got many go", "1 | 1")
	s.counts("run", 6)
}

// Children that are purged fill the entries of a job more quickly than steps.
func (s *scene) overfillJob() {
	children := s.childQueue()
	call := func(name string, n int) op { return children.callMany(name, short("c", n)...).with("errors", true) }
	s.send(flow("job", call("first", client.MaxChildren), call("second", client.MaxSteps-client.MaxChildren-3), step("fits"), step("extra")))
	s.start(options{})
	for _, name := range []string{"first", "second"} {
		s.waits("job", name)
		_, err := s.admin.PurgeQueue(s.Context(), children.queue)
		must(s.T, err)
	}
}

func deadLetterHasMoreRoom(s *scene) {
	letters := s.another(client.QueueSettings{KeepFinished: 3600})
	s.create(client.QueueSettings{DeadLetterQueue: letters.queue, KeepFinished: 3600})
	s.allow("receive", letters)
	s.overfillJob()
	letters.leaves(1)
	s.start(options{more: []*scene{letters}})
	letters.ends("job", 1)
	s.shows("run job", "fits false | extra false")
}

func fullJobRunsNoStep(s *scene) {
	s.createForSteps(0)
	s.overfillJob()
	s.isInvalid("job", "extra")
	s.isInvalid("job", "1001") // the sum
	s.shows("run job", "fits false")
}

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code
}
