//go:build system

package contract

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The numbers are those of the rules of batches.
func TestSystemWorkerBatches(t *testing.T) {
	t.Parallel()
	checks := []check{
		{name: "1 a backlog fills the batches", run: backlogFillsBatches},
		{name: "1 and 5 an open batch keeps its leases until a stop", run: openBatchWaits},
		{name: "1 a busy worker does not hoard retries", run: retriesReachOtherWorkers},
		{name: "2 a killed worker loses no job", run: killedInBatch},
		{name: "2 a wrong number of results", run: missingResultFailsAll},
		{name: "3, 5 and 7 each job has its own end", run: eachJobHasItsOwnEnd},
		{name: "3 a pause", run: batchPauses},
		{name: "4 only the poison job dies", run: func(s *scene) { poisonInBatch(s, "raise fail poison") }},
		{name: "3 and 4 a raised GiveUp", run: func(s *scene) { poisonInBatch(s, "raise give-up poison") }},
		{name: "4 a job that crashes the worker", run: crashInBatch, applies: withBatches},
		{name: "6 time limit", run: timeLimitEndsBatch},
		{name: "6 cancel", run: lastCancelEndsBatch},
		{name: "7 a step", run: stepInBatch},
	}
	for i := range checks {
		if checks[i].applies == nil {
			checks[i].applies = withBatches
		}
	}
	runChecks(t, checks...)
}

func withBatches(v variant) bool { return v.isLibrary && !v.hasChildren }

// createForBatches is createForSteps with the name and the payloads of an App's job type.
func (s *scene) createForBatches(maxAttempts int64) {
	s.Helper()
	s.queue, s.sendsJSON = s.queue+".batch", true
	s.createForSteps(maxAttempts)
	s.allow("receive", s)
}

// batchOf returns the option of a worker. No case waits for a minute, so such a batch must be full.
func batchOf(size int, wait time.Duration) string {
	return fmt.Sprint("batch ", size, " ", wait.Milliseconds())
}

// batchSizes returns the size of each batch that had the job.
func (s *scene) batchSizes(job string) (sizes []int) {
	for _, names := range s.events("batch") {
		if slices.Contains(names, job) {
			sizes = append(sizes, len(names))
		}
	}
	return sizes
}

func backlogFillsBatches(s *scene) {
	const size, jobs = 100, 2010
	s.createForBatches(5)
	for bodies := range slices.Chunk(short("j", jobs), client.MaxBatch) {
		s.send(bodies...)
	}
	s.start(options{slots: 2, words: batchOf(size, 500*time.Millisecond)})
	s.leaves(0)
	batches, full := s.events("batch"), 0
	for _, names := range batches {
		if len(names) == size {
			full++
		}
	}
	s.Logf("%d of %d batches are full", full, len(batches))
	if full*10 < len(batches)*9 {
		s.Error("that is less than 90 %")
	}
	ran := slices.Concat(batches...)
	slices.Sort(ran)
	if runs, different := len(ran), len(slices.Compact(ran)); runs != jobs || different != jobs {
		s.Errorf("%d jobs have run %d times, want %d", different, runs, jobs)
	}
}

func openBatchWaits(s *scene) {
	const visibility = 4
	s.createForBatches(5)
	s.send("kept ok", "cancelled ok")
	w := s.start(options{visibility: visibility, words: batchOf(10, time.Minute)})
	within(s.T, nodes.Timeout, "the worker has both jobs", func() bool { return s.details().Leased == 2 })
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["cancelled"])))
	end := time.Now().Add(visibility * time.Second)
	within(s.T, nodes.Timeout, "the job outlives its first lease", func() bool {
		m := s.message("kept")
		return m.Renewed != nil && m.Renewed.After(end)
	})
	s.counts("batch", 0)
	must(s.T, w.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, w)
	s.shows("batch", "kept")
	s.ends("kept", 0)
}

// Third attempts run singly, so the first worker has room for many more jobs than it can begin.
func retriesReachOtherWorkers(s *scene) {
	s.createForBatches(9)
	s.send(s.waiting("a"), s.waiting("b"), s.waiting("c"), s.waiting("d"))
	failed := client.ReturnOptions{Error: "down", Delay: new(time.Duration)}
	for range 2 {
		jobs, err := s.admin.Receive(s.Context(), s.queue, client.ReceiveOptions{Max: 4})
		must(s.T, err)
		for _, job := range jobs {
			_, err := s.admin.Return(s.Context(), s.queue, client.ByReceipt(job.ReceiptHandle), failed)
			must(s.T, err)
		}
	}
	for workers := 1; workers <= 2; workers++ {
		s.start(options{visibility: 300, words: batchOf(10, time.Minute)})
		within(s.T, nodes.Timeout, "each worker runs a job", func() bool { return len(s.events("batch")) == workers })
	}
	s.release()
	s.leaves(0)
}

func killedInBatch(s *scene) {
	const size = 20
	s.createForBatches(5)
	jobs := slices.Insert(short("job", 5*size-1), size/2, s.waiting("slow"))
	s.send(jobs...)
	w := s.start(options{visibility: 4, words: batchOf(size, time.Minute)})
	s.prints(nodes.Timeout, "batch")
	within(s.T, nodes.Timeout, "the leases are renewed", func() bool { return s.message("slow").Renewed != nil })
	if q := s.details(); q.MessageCount != 5*size || q.Leased > 2*size {
		s.Errorf("during the first batch, %d of %d jobs are leased", q.Leased, q.MessageCount)
	}
	must(s.T, w.Kill())
	s.release()
	s.start(options{words: batchOf(size, 100*time.Millisecond)})
	s.leaves(0)
	finished := slices.Concat(s.events("batch")[1:]...)
	for _, body := range jobs {
		if !slices.Contains(finished, nameOf(body)) {
			s.Errorf("the second worker has not run %s", nameOf(body))
		}
	}
}

func missingResultFailsAll(s *scene) {
	s.createForBatches(1)
	s.send("a result 1", "b omit", "c result 3")
	s.start(options{words: batchOf(3, time.Minute)})
	for _, name := range []string{"a", "b", "c"} {
		s.dies(nodes.Timeout, name, "has returned 2")
	}
}

func eachJobHasItsOwnEnd(s *scene) {
	s.createForBatches(2)
	followUps := s.childQueue()
	unreadable, err := s.admin.Send(s.Context(), s.queue, client.Message{Body: "no JSON"})
	must(s.T, err)
	s.ids["unreadable"] = unreadable.MessageID
	s.send("first result one", "failing fail boom", "hopeless give-up never", "reporting progress half",
		"sending send "+followUps.queue+" 2", "last result two", s.waiting("slow"))
	s.start(options{words: batchOf(10, time.Second)})
	within(s.T, nodes.Timeout, "the progress is stored", func() bool {
		return s.message("reporting").Progress == "half"
	})
	if m := s.message("first"); m.State != client.Leased || m.Progress != "" {
		s.Errorf("during its batch, another job is %s with the progress %q", m.State, m.Progress)
	}
	s.release()
	for name, result := range map[string]string{"first": `"one"`, "last": `"two"`} {
		s.ends(name, 0)
		if got := s.message(name).Result; got != result {
			s.Errorf("job %s has the result %s, want %s", name, got, result)
		}
	}
	s.dies(nodes.Timeout, "unreadable", "payload")
	s.dies(nodes.Timeout, "hopeless", "never")
	s.dies(nodes.Timeout, "failing", "boom")
	s.leaves(3)
	followUps.leaves(2)
	s.shows("batch", "first failing hopeless reporting sending last slow | failing")
}

// The first pause is a job's result, and the second is raised for the groups of a whole batch.
func batchPauses(s *scene) {
	api := s.limitedAPI(0, hourSeconds)
	s.createForBatches(5)
	s.send("limited "+api.ask("queue", "snooze"), "neighbour sleep 1", "next0 ok", "next1 ok")
	s.start(options{words: batchOf(2, time.Minute)})
	s.ends("neighbour", 0)
	s.pauses()
	s.isUnused("next0")
	s.isUnused("next1")
	s.liftPauses()
	s.leaves(1)

	s.sendInGroup("a", "a raise "+api.ask("group", "snooze"))
	s.sendInGroup("b", "b ok")
	within(s.T, nodes.Timeout, "both jobs are delayed", func() bool { return s.details().Delayed == 3 })
	s.sendInGroup("a", "a-next ok")
	s.sendInGroup("b", "b-next ok")
	s.sendInGroup("c", short("c", 2)...)
	s.ends("c1", 0)
	s.isUnused("a-next")
	s.isUnused("b-next")
}

func poisonInBatch(s *scene, action string) {
	s.createForBatches(4)
	s.send(slices.Insert(short("job", 299), 150, "poison "+action)...)
	s.start(options{slots: 2, words: batchOf(100, 500*time.Millisecond)})
	s.dies(nodes.Timeout, "poison", "poison")
	s.leaves(1)
	sizes := s.batchSizes("poison")
	// The third batch has 6 jobs, or 12 if four retry batches have succeeded before it.
	for i, most := range []int{100, 25, 12, 1}[:min(len(sizes), 4)] {
		if sizes[i] > most || sizes[0] == 1 {
			s.Fatalf("the poison job was in batches of %v", sizes)
		}
	}
}

func crashInBatch(s *scene) {
	s.createForBatches(2)
	s.send(slices.Insert(short("job", 7), 4, "poison crash")...)
	s.supervise(options{slots: 2, visibility: 4, words: batchOf(8, 500*time.Millisecond)})
	dead, sizes := s.dead(), s.batchSizes("poison")
	if !slices.Equal(dead, []string{"poison"}) || len(sizes) != 2 || sizes[0] == 1 {
		s.Errorf("%q are dead, and the poison job was in batches of %v", dead, sizes)
	}
}

// The wait is longer than the time limit, and does not count.
func timeLimitEndsBatch(s *scene) {
	s.createForBatches(1)
	s.send("patient sleep 1")
	s.start(options{timeLimit: 3, words: batchOf(2, 4*time.Second)})
	s.ends("patient", 0)
	s.send("fast ok", "slow raise sleep 600")
	s.prints(nodes.Timeout, "told slow")
	s.dies(nodes.Timeout, "fast", "time limit")
	s.dies(nodes.Timeout, "slow", "time limit")
}

func lastCancelEndsBatch(s *scene) {
	s.createForBatches(5)
	s.send("first raise sleep 600", "second ok")
	s.start(options{visibility: 4, words: batchOf(2, time.Minute)})
	s.prints(nodes.Timeout, "batch")
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["first"])))
	known := time.Now().Add(2 * time.Second)
	within(s.T, nodes.Timeout, "the other job keeps its lease", func() bool {
		m := s.message("second")
		return m.Renewed != nil && m.Renewed.After(known)
	})
	s.counts("told first", 0)
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["second"])))
	s.prints(nodes.Timeout, "told first")
}

func stepInBatch(s *scene) {
	s.createForBatches(2)
	s.allow("send", s)
	s.send("healthy ok", flow("step", step("a")), flow("wait", wait("a", 0)),
		flow("call", s.call("a", "child ok")), "restart restart again")
	s.start(options{words: batchOf(5, 500*time.Millisecond)})
	for _, name := range []string{"step", "wait", "call", "restart"} {
		s.dies(nodes.Timeout, name, "invalid_step:")
		s.hasEntries(name, "")
	}
	s.leaves(4)
	s.counts("run", 0)
}
