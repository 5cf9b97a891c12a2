//go:build system

package contract

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// toldTime is how soon a job must learn that it was cancelled or stopped.
const toldTime = 2*time.Second + margin

func withoutPosts(v variant) bool { return !v.posts }

func TestSystemWorkerLongInterruptions(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "a stop is no failure and keeps the slot", run: stopInterrupts, applies: withoutPosts},
		check{name: "a replacement does not overlap", run: replacementWaits, applies: withoutPosts},
		check{name: "a handler that returns is done", run: interruptedJobIsDone, applies: withoutPosts},
		check{name: "the timeout of a call", run: callTimeoutInterrupts, applies: withoutPosts},
		check{name: "the end of the parent", run: endOfParentInterrupts, applies: withoutPosts},
		check{name: "no new step begins", run: noStepAfterInterruption, applies: ofLibrary},
		check{name: "a job of an open batch does not run", run: stopInOpenBatch, applies: withBatches},
		check{name: "a posted job runs to its end", run: postIgnoresInterruption, applies: withPosts},
	)
}

func (s *scene) createInterruptible() {
	s.Helper()
	s.create(client.QueueSettings{Interruptible: true, KeepFinished: 3600})
}

func (s *scene) stopJob(name string) {
	s.Helper()
	_, err := s.admin.Stop(s.Context(), s.queue, client.ByID(s.ids[name]), "")
	must(s.T, err)
}

// isCancelled waits until a job is cancelled, and checks that no attempt has failed.
func (s *scene) isCancelled(name string) {
	s.Helper()
	var m client.Peeked
	within(s.T, nodes.Timeout, "job "+name+" has ended", func() bool { m = s.message(name); return m.HasEnded() })
	if m.State != client.Cancelled || len(m.Failures) > 0 {
		s.Errorf("want a cancelled job without failures: %s", describe(m))
	}
}

// beginsAfter checks that a job begins only after a lingering one has left.
func (s *scene) beginsAfter(name, lingering string) {
	s.Helper()
	s.begins(name)
	if before, _, _ := strings.Cut(s.printed(), "begin "+name); !strings.Contains(before, "left "+lingering) {
		s.Errorf("job %s has begun while job %s still ran", name, lingering)
	}
}

// After a cancel, the job would lose its slot in two seconds.
func stopInterrupts(s *scene) {
	s.createInterruptible()
	s.send("job linger 4")
	w := s.start(options{visibility: 600})
	s.begins("job")
	s.send("next fail boom")
	s.stopJob("job")
	s.prints(toldTime, "told job")
	s.isCancelled("job")
	s.beginsAfter("next", "job")
	s.logs(w, "boom") // its line comes after any line about the first job
	if linesWith(w, s.ids["job"], "fail") > 0 {
		s.Error("the worker has logged a failure")
	}
}

// The old job lingers for longer than a lease, beside a free slot.
func replacementWaits(s *scene) {
	s.createInterruptible()
	push := func(body string) {
		m := client.Message{Body: body, Key: "main", IfExists: client.IfExistsReplace}
		sent, err := s.admin.Send(s.Context(), s.queue, m)
		must(s.T, err)
		s.ids[nameOf(body)] = sent.MessageID
	}
	push("old linger 7")
	s.start(options{slots: 2, visibility: 5})
	s.begins("old")
	push("new ok")
	s.prints(toldTime, "told old")
	s.beginsAfter("new", "old")
	s.isCancelled("old")
	s.ends("new", 0)
}

func interruptedJobIsDone(s *scene) {
	s.createInterruptible()
	s.send("job persist 1")
	s.start(options{visibility: 600})
	s.begins("job")
	s.stopJob("job")
	s.prints(toldTime, "told job")
	if s.isLibrary {
		s.ends("job", 0)
	} else { // after SIGTERM, the exit code 0 does not say that the work is done
		s.isCancelled("job")
	}
	s.counts("begin job", 1)
}

// callChild lets the test itself run the job "parent", which calls the job "child" of the scene.
// It returns the parent's scene when the child has begun. timeout can be nil.
func (s *scene) callChild(timeout *time.Duration) (parents *scene) {
	s.Helper()
	s.createInterruptible()
	s.send("first ok")
	s.start(options{visibility: 600})
	s.ends("first", 0)
	parents = s.another(client.QueueSettings{})
	parents.send("parent ok")
	got, err := s.admin.Receive(s.Context(), parents.queue, client.ReceiveOptions{Wait: 10 * time.Second})
	must(s.T, err)
	children := []client.Message{{Body: "child linger 0"}}
	call := &client.JobWait{Kind: client.KindCall, Name: "build", Queue: s.queue, Children: children}
	receipt := client.ByReceipt(got[0].ReceiptHandle)
	_, err = s.admin.Return(s.Context(), parents.queue, receipt, client.ReturnOptions{Wait: call, Delay: timeout})
	must(s.T, err)
	s.begins("child")
	return parents
}

func callTimeoutInterrupts(s *scene) {
	const timeout = 2 * margin
	parents := s.callChild(new(timeout))
	s.prints(timeout+toldTime, "told child")
	within(s.T, nodes.Timeout, "the parent is ready", func() bool { return parents.message("parent").State == client.Ready })
	s.counts("left child", 1)
	parents.hasEntries("parent", "call:build child:build!")
}

func endOfParentInterrupts(s *scene) {
	parents := s.callChild(nil)
	must(s.T, s.admin.Cancel(s.Context(), parents.queue, client.ByID(s.ids["parent"])))
	s.prints(toldTime, "told child")
	s.leaves(0)
	s.counts("begin child", 1)
}

func noStepAfterInterruption(s *scene) {
	s.createInterruptible()
	s.send(flow("job", step("first", "persist 0"), step("second")))
	s.start(options{visibility: 600})
	s.prints(nodes.Timeout, "run job first")
	s.stopJob("job")
	s.prints(toldTime, "told job")
	s.isCancelled("job")
	s.counts("run job second", 0)
}

func stopInOpenBatch(s *scene) {
	s.createForBatches(5)
	_, err := s.admin.UpdateQueue(s.Context(), s.queue, client.QueueUpdate{Interruptible: new(true)})
	must(s.T, err)
	s.send("job ok")
	s.start(options{visibility: 600, words: batchOf(2, time.Minute)})
	within(s.T, nodes.Timeout, "the worker has the job", func() bool { return s.message("job").State == client.Leased })
	s.stopJob("job")
	within(s.T, toldTime, "the job is cancelled", func() bool { return s.message("job").State == client.Cancelled })
	s.counts("batch", 0)
}

func postIgnoresInterruption(s *scene) {
	s.createInterruptible()
	s.send(s.waiting("job"))
	s.start(options{visibility: 6})
	s.begins("job")
	s.stopJob("job")
	known := time.Now().Add(2 * time.Second)
	within(s.T, nodes.Timeout, "the job keeps its lease", func() bool {
		m := s.message("job")
		return m.Renewed != nil && m.Renewed.After(known)
	})
	s.release()
	s.ends("job", 0)
	s.ranOnce("job")
}
