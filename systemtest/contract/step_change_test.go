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
		check{name: "a cancelled branch is not held", run: cancelledBranchIsNotHeld},
		check{name: "a skipped parallel section is not held", run: skippedSectionIsNotHeld},
		check{name: "a loop in another order is held", run: reorderedLoopIsHeld},
	)
}

func TestSystemWorkerStepsInTooOldACluster(t *testing.T) {
	t.Parallel()
	runChecksOn(t, startClusterOf(t, release.Program(t, release.Level6), 1),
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
	renamed := s.released(step("pay")).orElse(step("charge", s.until("met")))
	pack := step("pack", s.until("packed"))
	jobs := map[string][]op{
		"first":   {beside(renamed), beside(pack)},
		"second":  {beside(pack), beside(renamed)},
		"several": {beside(pack, step("weigh"), step("label")), beside(renamed)},
	}
	for job, branches := range jobs {
		s.send(flow(job, branches[0], branches[1], "sleep 1", s.until("joined"), waitFor("go"), ship()))
	}
	s.start(options{slots: len(jobs)})
	for job := range jobs {
		s.prints(nodes.Timeout, "run "+job+" charge")
		s.prints(nodes.Timeout, "run "+job+" pack")
	}
	s.touch("met")
	for job := range jobs {
		s.prints(nodes.Timeout, "got "+job+" charge")
	}
	s.touch("packed")
	s.prints(nodes.Timeout, "got first pack")
	s.prints(nodes.Timeout, "got second pack")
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

// finishPair lets the step "pack" of a job end after another step, and then lets the handler go on.
func (s *scene) finishPair(other string) {
	s.prints(nodes.Timeout, "got job "+other)
	s.touch("packed")
	s.prints(nodes.Timeout, "got job pack")
	s.touch("joined")
}

// replays releases and wakes a job that waits for "go", and checks that it ships without a failure.
func (s *scene) replays() {
	s.waits("job", "go")
	s.release()
	s.signal("job", "go", "")
	s.ends("job", 0)
	s.counts("run job ship", 1)
}

func parallelStepIsRemoved(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", s.released().orElse(step("alone")), background(step("pack", s.until("packed"))),
		s.released().orElse(step("old")), s.until("joined"), waitFor("go"), ship()))
	s.start(options{})
	s.finishPair("old")
	s.replays()
}

// In the replay, "pack" ends at once, so the other branch never gets past its pause.
func cancelledBranchIsNotHeld(s *scene) {
	s.createForSteps(1)
	backup := background(s.released("sleep 600"), step("login"))
	s.send(flow("job", background(step("pack", s.until("packed"))), backup, s.until("joined"), waitFor("go"), ship()))
	s.start(options{})
	s.finishPair("login")
	s.replays()
	s.counts("run job login", 1)
}

// The replay skips "pack" and "weigh". It then asks for "mail", which has no record, before it gets the newest one.
func skippedSectionIsNotHeld(s *scene) {
	s.createForSteps(1)
	section := s.released().orElse(background(step("pack", s.until("packed"))), step("weigh"), s.until("joined"))
	mail := step("mail", s.released().orElse(s.untilReleased(), "snooze"))
	s.send(flow("job", section, step("merge"), background("sleep 1", step("label")), mail, ship()))
	s.start(options{})
	s.finishPair("weigh")
	s.prints(nodes.Timeout, "got job label")
	s.release()
	s.ends("job", 0)
	s.counts("run job mail", 2)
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
