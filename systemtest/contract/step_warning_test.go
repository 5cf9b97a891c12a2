//go:build system

package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerStepsWarnings(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "unread signals", run: unreadSignalsAreLogged},
		check{name: "a record of another queue", run: foreignRecordIsLogged},
	)
}

// linesWith counts the lines of a worker's log that contain all parts, in upper or lower case.
func linesWith(w *nodes.Process, parts ...string) (count int) {
	for line := range strings.Lines(strings.ToLower(w.Output())) {
		isMissing := func(part string) bool { return !strings.Contains(line, strings.ToLower(part)) }
		if !slices.ContainsFunc(parts, isMissing) {
			count++
		}
	}
	return count
}

// warns waits until a worker logs a line with a job's ID, its queue and some more parts.
func (s *scene) warns(w *nodes.Process, job string, parts ...string) {
	s.Helper()
	parts = append(parts, s.ids[job], s.queue)
	within(s.T, nodes.Timeout, fmt.Sprintf("the worker logs %q", parts), func() bool {
		return linesWith(w, parts...) > 0
	})
}

func (s *scene) logsLines(w *nodes.Process, want int, part string) {
	s.Helper()
	if got := linesWith(w, part); got != want {
		s.Errorf("the worker has logged %d lines with %q, want %d", got, part, want)
	}
}

func unreadSignalsAreLogged(s *scene) {
	s.createForSteps(1)
	s.send(flow("early", waitFor("wanted")), flow("late", step("close", s.untilReleased())))
	s.signal("early", "wanted", "")
	s.signal("early", "surplus", "")
	w := s.start(options{})
	s.prints(nodes.Timeout, "run late")
	s.signal("late", "surplus", "")
	s.release()
	s.warns(w, "early", "surplus")
	s.warns(w, "late", "surplus")
	s.logsLines(w, 0, "wanted")
}

func foreignRecordIsLogged(s *scene) {
	letters := s.another(client.QueueSettings{KeepFinished: 3600})
	s.create(client.QueueSettings{DeadLetterQueue: letters.queue, KeepFinished: 3600})
	s.allow("receive", letters)
	s.send(flow("job", step("notify"), s.released(step("refund"), wait("replay", 0)).orElse("give-up boom")))
	s.start(options{})
	letters.leaves(1)
	s.release()
	w := s.start(options{more: []*scene{letters}})
	within(s.T, nodes.Timeout, "the worker logs the record", func() bool { return linesWith(w, "notify", s.queue) > 0 })
	letters.ends("job", 1)
	s.counts("run job notify", 1)
	s.logsLines(w, 0, "refund")
}
