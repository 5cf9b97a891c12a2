//go:build system

package contract

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemWorkerStepsChangedCode checks rule 11. Its pauses of 3 seconds are longer than the 2
// seconds for which a worker holds a new step if the newest record has no ReplayMs.
func TestSystemWorkerStepsChangedCode(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "a slow branch is not held", run: slowBranchCatchesUp},
		check{name: "a cancelled step is not held", run: cancelledStepKeepsItsFallback},
		check{name: "a renamed step is held", run: renamedStepIsHeld},
		check{name: "a renamed parallel step is held", run: renamedParallelStepIsHeld},
		check{name: "a renamed parallel call is held", run: renamedParallelCallIsHeld},
		check{name: "a parallel step can be removed", run: parallelStepIsRemoved},
		check{name: "a loop in another order is held", run: reorderedLoopIsHeld},
	)
}

func TestSystemWorkerStepsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	runChecksOn(t, startClusterOf(t, release.Program(t, release.Latest), 1),
		check{name: "steps wait for the level", run: stepsWaitForTheLevel, applies: ofLibrary},
	)
}

// The first run ends without a record of "mail", so the replay asks for that step long before the
// other branch has reached its record.
func slowBranchCatchesUp(s *scene) {
	s.createForSteps(1)
	mail := step("mail", s.released().orElse(s.untilReleased(), "snooze"))
	s.send(flow("job", background("sleep 3", step("slow")), mail))
	s.start(options{})
	s.prints(nodes.Timeout, "got job slow")
	s.release()
	s.ends("job", 0)
	s.shows("run job", "mail true | slow true | mail true")
	s.hasEntries("job", "step:slow step:mail")
}

// In the first run, the handler gives up on "live", which saves no value, and saves a fallback. Each
// replay asks for "live" again before it reaches the fallback.
func cancelledStepKeepsItsFallback(s *scene) {
	s.createForSteps(1)
	tooSlow := []any{"block 6", "snooze"}
	switch s.name {
	case "asyncio": // the cancellation ends the step
		tooSlow = []any{"sleep 600"}
	case "typescript", "typescript-processes": // the other branch needs the event loop
		tooSlow = []any{"hang 6", "snooze"}
	}
	live := step("live", s.released().orElse(tooSlow...))
	s.send(flow("job", race(3, live).orElse(step("fallback").with("value", 7)), wait("replay", 0)))
	s.start(options{})
	s.prints(nodes.Timeout, "got job fallback")
	s.release()
	s.ends("job", 0)
	s.counts("run job fallback", 1)
	if runs := len(s.events("got job fallback 7")); runs < 2 {
		s.Errorf("%d runs have got the fallback, want a replay, too", runs)
	}
}

func renamedStepIsHeld(s *scene) {
	s.createForSteps(1)
	refunds := s.childQueue()
	charge := step("charge").with("queue", refunds.queue)
	renamed := s.released(charge.with("name", "pay")).orElse(charge)
	jobs := map[string][]any{
		"alone":  {renamed, waitFor("go"), ship()},
		"beside": {background("sleep 600"), renamed, waitFor("go"), ship()}, // a living branch hides no change
	}
	for job, all := range jobs {
		s.send(flow(job, all...))
	}
	s.start(options{slots: 2})
	for job := range jobs {
		s.waits(job, "go")
	}
	s.release()
	for job := range jobs {
		s.signal(job, "go", "")
		s.dies(nodes.Timeout, job, "code_changed")
	}

	must(s.T, os.Remove(filepath.Join(s.dir, "released"))) // reverts the deploy
	for job := range jobs {
		s.retry(job)
		s.ends(job, 1)
		s.shows("run "+job, "charge true | ship true")
	}
	if n := refunds.details().MessageCount; n > 0 {
		s.Errorf("the held jobs have sent %d refunds", n)
	}
}

func renamedParallelStepIsHeld(s *scene) {
	s.createForSteps(1)
	renamed := s.released(step("pay")).orElse(step("charge"))
	pack := step("pack", s.until("packed"))
	jobs := map[string]op{"one": background(pack), "several": background(pack, step("weigh"), step("label"))}
	for job, branch := range jobs {
		s.send(flow(job, branch, renamed, s.until("joined"), waitFor("go"), ship()))
	}
	s.start(options{slots: 2})
	s.prints(nodes.Timeout, "got one charge")
	s.prints(nodes.Timeout, "got several charge")
	s.touch("packed")
	s.prints(nodes.Timeout, "got one pack")
	s.prints(nodes.Timeout, "got several label")
	s.touch("joined")
	for job := range jobs {
		s.waits(job, "go")
	}
	s.hasEntries("several", "step:charge step:pack step:weigh step:label")
	s.release()
	for job := range jobs {
		s.signal(job, "go", "")
		s.dies(nodes.Timeout, job, "code_changed")
		s.dies(nodes.Timeout, job, `step "charge"`)
	}

	must(s.T, os.Remove(filepath.Join(s.dir, "released"))) // reverts the deploy
	for job := range jobs {
		s.retry(job)
		s.ends(job, 1)
		s.counts("run "+job+" charge", 1)
		s.counts("run "+job+" pay", 0)
	}
}

// The call ends the first run, so the step of the other branch is saved later, in the second one.
func renamedParallelCallIsHeld(s *scene) {
	s.createForSteps(1)
	children := s.childQueue()
	renamed := s.released(children.call("pay", "c ok")).orElse(children.call("charge", "c ok"))
	s.send(flow("job", background(renamed), step("pack"), waitFor("go"), ship()))
	s.start(options{more: []*scene{children}})
	s.waits("job", "go")
	s.release()
	s.signal("job", "go", "")
	s.dies(nodes.Timeout, "job", `call "charge"`)
	s.hasEntries("job", "call:charge child:charge step:pack signal:go")
}

// A stub removes a parallel step, and so does a redo for a job that is held. A step that ran alone needs neither.
func parallelStepIsRemoved(s *scene) {
	s.createForSteps(1)
	jobs := map[string][]any{"stub": {step("old")}, "redo": {}}
	for job, instead := range jobs {
		s.send(flow(job, s.released().orElse(step("alone")), background(step("pack", s.until("packed"))),
			s.released(instead...).orElse(step("old")), s.until("joined"), waitFor("go"), ship()))
	}
	s.start(options{slots: 2})
	for job := range jobs {
		s.prints(nodes.Timeout, "got "+job+" old")
	}
	s.touch("packed")
	for job := range jobs {
		s.prints(nodes.Timeout, "got "+job+" pack")
	}
	s.touch("joined")
	for job := range jobs {
		s.waits(job, "go")
	}
	s.release()
	for job := range jobs {
		s.signal(job, "go", "")
	}
	s.ends("stub", 0)
	s.dies(nodes.Timeout, "redo", "code_changed")
	_, err := s.admin.Redo(s.Context(), s.queue, client.ByID(s.ids["redo"]), []string{"old"}, client.ReturnOptions{})
	must(s.T, err)
	s.ends("redo", 1)
	for job := range jobs {
		s.counts("run "+job+" old", 1)
	}
}

// until is an action that waits for touch with the same name.
func (s *scene) until(name string) string { return "wait " + filepath.Join(s.dir, name) }

func (s *scene) touch(name string) {
	must(s.T, os.WriteFile(filepath.Join(s.dir, name), nil, 0o600))
}

func reorderedLoopIsHeld(s *scene) {
	s.createForSteps(1)
	a, b, pause := step("item-a"), step("item-b"), waitFor("go")
	s.send(flow("job", s.released(b, pause, a).orElse(a, pause, b)))
	s.start(options{})
	s.waits("job", "go")
	s.release()
	s.signal("job", "go", "")
	s.dies(nodes.Timeout, "job", "code_changed")
	s.dies(nodes.Timeout, "job", "sort")
	s.shows("run job", "item-a true")
}

func stepsWaitForTheLevel(s *scene) {
	s.createForSteps(1) // the jobs must outlast the upgrade
	s.allow("send", s)
	jobs := map[string]op{
		"step": step("a"), "wait": waitFor("a"), "call": s.call("a", "c ok"), "choice": waitAny("a", "b"),
	}
	for job, o := range jobs {
		s.send(flow(job, swallow(o)))
	}
	s.send("plain ok")
	w := s.start(options{})
	s.ends("plain", 0)
	s.logs(w, "upgrade")
	for job := range jobs {
		var m client.Peeked
		within(s.T, nodes.Timeout, "job "+job+" is returned", func() bool {
			m = s.message(job)
			return m.State != client.Ready && m.State != client.Leased
		})
		isPutOff := m.State == client.Delayed && m.Waiting == nil && m.Until.Sub(m.Since) > 55*time.Second
		if !isPutOff || m.Attempts > 0 || len(m.Failures) > 0 {
			s.Errorf("job %s is %+v, want a delay of a minute without an attempt", job, m)
		}
		s.hasEntries(job, "")
	}
	s.counts("run", 0)
}
