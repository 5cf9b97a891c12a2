//go:build system

package contract

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerStepsWait(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "a wait takes its time", run: waitTakesItsTime},
		check{name: "a wait while a step runs", run: waitBesideStep},
		check{name: "progress stays during a wait", run: progressStaysInWait},
		check{name: "a late signal goes to the next wait", run: lateSignalIsKept},
		check{name: "follow-up jobs are sent once", run: followUpsWaitForTheEnd},
		check{name: "a successor gets unread signals", run: successorGetsSignals},
		check{name: "a retry without items is a mistake", run: retryNeedsItems},
		check{name: "children fail", run: childrenFail},
		check{name: "a retry sends only failed children", run: retrySendsFailedChildren},
		check{name: "children wait for room if the worker runs until empty", run: childrenWaitForRoom},
		check{name: "until empty", run: untilEmptyRunsTheParent},
	)
}

func waitTakesItsTime(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", wait("nap", 2)))
	s.start(options{})
	s.ends("job", 0)
	s.hasEntries("job", "sleep:nap")
	if e := s.message("job").Steps[0]; e.Time.Sub(*e.Began) < 2*time.Second || e.Time.Sub(*e.Began) > 2*time.Second+margin {
		s.Errorf("the wait has lasted from %s to %s", e.Began, e.Time)
	}
}

func waitBesideStep(s *scene) {
	s.createForSteps(0)
	s.send(flow("saved", background(step("slow", s.untilReleased())), swallow(wait("early", 0))),
		flow("fails", background(step("slow", s.untilReleased(), "fail boom").with("attempts", 2)),
			swallow(wait("early", 0))))
	s.start(options{slots: 2})
	s.prints(nodes.Timeout, "end saved")
	s.prints(nodes.Timeout, "end fails")
	s.release()
	s.ends("saved", 0)
	s.hasEntries("saved", "step:slow sleep:early")
	s.counts("run saved slow", 1)
	s.ends("fails", 1) // the failed attempt wins over the wait
	s.counts("run fails slow", 2)
}

func progressStaysInWait(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", step("ask", "progress begun", "progress asked"), wait("replay", 0), waitFor("go")))
	s.start(options{})
	s.waits("job", "go")
	if got := s.message("job").Progress; got != "asked" {
		s.Errorf("the progress is %q, want the last one of the first run", got)
	}
}

func lateSignalIsKept(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", try(waitFor("approval").with("seconds", 1)), waitFor("go"), waitFor("approval")))
	s.start(options{})
	s.waits("job", "go")
	s.signal("job", "approval", `"late"`)
	s.signal("job", "go", "")
	s.ends("job", 0)
	s.shows("caught job", "timeout approval | timeout approval")
	s.shows("got job approval", `"late"`)
	if _, err := s.admin.Signal(s.Context(), s.queue, client.ByID(s.ids["job"]), "approval", ""); !hasCode(err, client.CodeMessageNotFound) {
		s.Errorf("a signal for the finished job: %v", err)
	}
}

func followUpsWaitForTheEnd(s *scene) {
	s.createForSteps(1)
	target := s.childQueue()
	s.send(flow("job", "send "+target.queue+" 1", wait("go", 3600)))
	s.start(options{})
	s.waits("job", "go")
	early := target.details().MessageCount
	s.retry("job") // ends its sleep
	s.ends("job", 0)
	if sent := target.details().MessageCount; early != 0 || sent != 1 {
		s.Errorf("%d follow-up jobs during the wait, and %d after the end", early, sent)
	}
}

func successorGetsSignals(s *scene) {
	s.createForSteps(1)
	s.allow("send", s)
	results, err := s.admin.SendBatch(s.Context(), s.queue, []client.Message{{Body: flow("job", waitFor("add"), "continue"), Key: "job"}})
	must(s.T, err)
	must(s.T, results[0].Err)
	s.ids["job"] = results[0].MessageID
	s.signal("job", "other", "1")
	s.signal("job", "add", "2")
	s.signal("job", "add", "3")
	s.start(options{})
	s.begins("job-next")
	next, err := s.admin.PeekOne(s.Context(), s.queue, client.ByKey("job").OrEnded())
	must(s.T, err)
	if e := next.Steps; len(e) != 2 || e[0].Value != "1" || e[1].Value != "3" {
		s.Errorf("the follow-up job has the entries %+v", e)
	}
}

func retryNeedsItems(s *scene) {
	s.createForSteps(0)
	children := s.childQueue()
	s.send(flow("job", s.released(children.callMany("labels")).orElse(children.callMany("labels", "bad fail boom"))))
	s.start(options{more: []*scene{children}})
	s.dies(nodes.Timeout, "job", "labels")
	s.release()
	s.retry("job")
	s.dies(nodes.Timeout, "job", "before the retry")
}

func childrenFail(s *scene) {
	s.createForSteps(1)
	children := s.childQueue()
	s.send(flow("job", children.callMany("none"), children.call("one", "c0 result 5"), try(children.call("bad", "c1 fail boom")),
		try(children.callMany("strict", "c2 ok", "c3 fail boom")),
		children.callMany("all", "c4 sleep 1", "c5 fail boom", "c6 result 6").with("errors", true)))
	s.start(options{slots: 3, more: []*scene{children}})
	s.ends("job", 0)
	s.counts("got job none []", 5)
	s.counts("got job one [5]", 4)
	s.shows("caught job child", "bad | bad | strict | bad | strict")
	s.shows("got job all", "[null,failed,6]") // the first child ends last
}

func retrySendsFailedChildren(s *scene) {
	s.createForSteps(0)
	children := s.childQueue()
	s.send(flow("job", children.callMany("labels", flow("bad", s.released().orElse("fail boom")), "good result 2")))
	s.start(options{more: []*scene{children}})
	s.dies(nodes.Timeout, "job", "labels")
	s.release()
	s.retry("job")
	s.ends("job", 1)
	s.shows("got job labels", "[null,2]")
	s.counts("begin good", 1)
	s.counts("begin bad", 2)
}

func childrenWaitForRoom(s *scene) {
	const lease = 4
	target := s.fullTarget()
	s.send(flow("job", target.callMany("both", "c1 ok", "c2 ok")))
	s.start(options{slots: 2, visibility: lease, words: "until-empty"})
	s.waitsFor(target, "job")
	time.Sleep((lease + 1) * time.Second) // the free slot would get the job after an expiry
	_, err := s.admin.PurgeQueue(s.Context(), target.queue)
	must(s.T, err)
	s.hasSentBoth(target)
	s.ranOnce("job")
}

func untilEmptyRunsTheParent(s *scene) {
	s.createForSteps(1)
	children := s.childQueue()
	s.send(flow("parent", children.call("first", "c1 sleep 1"), children.call("second", "c2 ok")), flow("idle", waitFor("never")))
	s.stops(nodes.Timeout, s.start(options{more: []*scene{children}, words: "until-empty"}))
	s.counts("end parent", 1)
	s.waits("idle", "never")
}
