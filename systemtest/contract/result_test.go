//go:build system

package contract

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Rule 9.
func TestSystemResultIsStored(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "the largest one", run: largestResultIsStored},
		check{name: "with a follow-up job", run: resultIsStoredWithFollowUp, applies: ofLibrary},
		check{name: "too large", run: func(s *scene) {
			unfitResultRunsOnce(s, fmt.Sprint("large ", client.MaxResultBytes+1), "result too large")
		}},
		check{name: "not UTF-8", run: func(s *scene) { unfitResultRunsOnce(s, "binary", "UTF-8") }},
	)
}

// isDone waits until a kept job is done with a result.
func (s *scene) isDone(name, result string) {
	s.Helper()
	within(s.T, nodes.Timeout, "job "+name+" has ended", func() bool { return new(s.message(name)).HasEnded() })
	if m := s.message(name); m.Err() != nil || m.Result != result {
		s.Errorf("job %s has the result %.50q of %d bytes, want %.50q: %v", name, m.Result, len(m.Result), result, m.Err())
	}
}

func resultIsStored(s *scene) {
	s.create(client.QueueSettings{KeepFinished: 3600})
	s.send(`text result "größe" <1>`, "silent ok")
	s.start(options{})
	s.isDone("text", `"größe" <1>`)
	s.isDone("silent", "")
}

// The attempt is the last one, for which a worker keeps its slot until the message is deleted.
func largestResultIsStored(s *scene) {
	s.create(client.QueueSettings{KeepFinished: 3600, MaxAttempts: 1})
	s.send(fmt.Sprint("largest large ", client.MaxResultBytes))
	s.start(options{})
	s.isDone("largest", strings.Repeat("x", client.MaxResultBytes))
}

func resultIsStoredWithFollowUp(s *scene) {
	s.allow("send", s)
	s.create(client.QueueSettings{KeepFinished: 3600})
	s.send("parent follow 42")
	s.start(options{})
	s.isDone("parent", "42")
	s.leaves(0)
	s.ranOnce("parent")
	s.ranOnce("parent-next")
}

// The queue has no limit of attempts, so only the worker can make the job dead.
func unfitResultRunsOnce(s *scene, action, reason string) {
	s.create(client.QueueSettings{})
	s.send("plain " + action)
	kept, err := s.admin.Send(s.Context(), s.queue, client.Message{Body: "kept " + action, Keep: time.Hour})
	must(s.T, err)
	s.ids["kept"] = kept.MessageID
	s.start(options{})
	s.dies(nodes.Timeout, "kept", reason)
	s.leaves(1)
	s.ranOnce("plain")
	s.ranOnce("kept")
}

// Rule 10.
func TestSystemProgressIsStored(t *testing.T) {
	t.Parallel()
	runChecks(t, check{name: "soon, and once a second", run: progressIsStored, applies: func(v variant) bool { return !v.posts }})
}

// The job is not kept, and no renewal is due during the test.
func progressIsStored(s *scene) {
	const writes = 6
	s.create(client.QueueSettings{})
	s.send("first ok")
	s.start(options{visibility: 600})
	s.leaves(0)
	began := time.Now()
	s.send("busy report " + filepath.Join(s.dir, "released"))
	s.begins("busy")
	var shown string
	for range writes {
		before := shown
		within(s.T, 2*time.Second+margin, "the progress changes", func() bool { shown = s.message("busy").Progress; return shown != before })
	}
	if took := time.Since(began); took < (writes-2)*time.Second {
		s.Errorf("the worker has stored the progress %d times in %s", writes, took)
	}
	s.release()
	s.prints(nodes.Timeout, "reported busy")
	within(s.T, 2*time.Second+margin, "the last progress is shown", func() bool { return s.message("busy").Progress == "last" })
	s.ranOnce("busy")
}
