package fsm

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// These tests check guarantees of the setting workflow, without the model.

func TestBoundChildrenEndWithTheirParent(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, boundChildrenRound)
}

// treeWitness grows trees of calls in two queues, and ends some of their jobs.
type treeWitness struct {
	*witness
	ended map[uint64]bool
	jobs  []*treeJob // those that have run
}

type treeJob struct {
	number, parent uint64
	queue          string
	staysDead      bool // it has died after a call, so it outlasts its parent
}

// boundChildrenRound checks that no descendant of a job runs or stays after the end of that job and
// the timers that follow, except for a dead one with steps, and that all other jobs stay.
func boundChildrenRound(t *rapid.T) {
	w := &treeWitness{witness: newWitness(t, nil), ended: map[uint64]bool{}}
	for _, name := range flowQueues {
		w.create(name, &fsmpb.QueueSettings{Workflow: 1, KeepFinishedS: one(t, "keep_finished", []uint32{0, 60})})
	}
	for range 60 {
		queue := one(t, "queue", flowQueues)
		if len(w.jobs) > 0 && rarely(t, "end", 8) {
			w.end(one(t, "job", w.jobs))
		} else {
			w.run(queue)
		}
		w.pass(one(t, "pause", []int64{0, 300, 4_000}))
		for _, job := range w.jobs { // parents come before their children
			w.ended[job.number] = w.ended[job.number] || w.ended[job.parent] && !job.staysDead
			if got := w.look(job.queue, job.number); (got == nil || got.State > jobstate.Dead) != w.ended[job.number] {
				t.Fatalf("%+v is {%v}; it or an ancestor has ended: %t", job, got, w.ended[job.number])
			}
		}
	}
}

func (w *treeWitness) end(job *treeJob) {
	if rarely(w.t, "purge", 3) {
		w.apply(purgeQueue(job.queue))
		for _, other := range w.jobs {
			w.ended[other.number] = w.ended[other.number] || other.queue == job.queue
		}
	} else {
		w.apply(cancelJob(job.queue, job.number))
		w.ended[job.number] = true
	}
	if rarely(w.t, "restart before the timers", 10) {
		w.restart()
	}
}

func (w *treeWitness) run(queue string) {
	receipt, d := w.take(queue)
	if d == nil {
		w.apply(send(queue, 1))
		return
	}
	job := &treeJob{number: d.Number, parent: d.Message.Parent.GetNumber(), queue: queue}
	if w.ended[job.parent] {
		w.t.Fatalf("job %d runs after the end of its parent %d", job.number, job.parent)
	}
	if i := slices.IndexFunc(w.jobs, func(j *treeJob) bool { return j.number == job.number }); i >= 0 {
		job = w.jobs[i]
	} else {
		w.jobs = append(w.jobs, job)
	}
	r, to := &fsmpb.MessageReturn{Receipt: receipt}, one(w.t, "to", flowQueues)
	switch one(w.t, "work", []string{"call", "die", "move", "finish", "call", "crash"}) {
	case "call":
		children := send("", draw(w.t, "children", 1, 4)).GetSendMessage().Messages
		r.Wait = &fsmpb.Wait{Kind: callEntry, Name: fmt.Sprint(d.Delivery), Queue: to, Children: children}
	case "die":
		r.Dead, job.staysDead = true, w.look(queue, job.number).StepCount > 0
	case "move":
		r.Queue, job.queue = to, to
	case "finish":
		w.apply(commandOf(nil, queue, &fsmpb.Operation{Delete: receipt}))
		w.ended[job.number] = true
		return
	case "crash":
		return
	}
	w.mustReturn("a return", queue, r)
}

func TestContinuationsNeverWaitForARate(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, continuationsRound)
}

// continuationsRound lets jobs wait in a queue with a rate and a backlog. Each must run as soon as
// its wait has ended, and new jobs must get exactly the rate.
func continuationsRound(t *rapid.T) {
	w, limit := newWitness(t, nil), uint32(draw(t, "limit", 1, 3))
	w.settings = one(t, "rate", []*fsmpb.QueueSettings{
		{MaxPerPeriod: limit, RatePeriodS: 5}, {MaxPerPeriodPerGroup: limit, RatePeriodS: 5},
		{MaxPerSecond: limit, RatePeriodS: 1},
	})
	w.settings.Workflow = 1
	w.create("q", w.settings)
	w.create("parts", &fsmpb.QueueSettings{})
	group := "g"
	if w.settings.MaxPerPeriodPerGroup == 0 {
		group = one(t, "group", []string{"", "g"})
	}
	var starts []int64
	wakes := map[uint64]int64{} // when the wait of each job ends
	for range 60 {
		priority := one(t, "priority", []int32{0, -limits.MaxPriority, limits.MaxPriority})
		w.apply(sendAll("q", &fsmpb.NewMessage{Group: group, Priority: priority}))
		w.pass(one(t, "pause", []int64{0, 0, 1_000}))
		starts = slices.DeleteFunc(starts, func(at int64) bool { return at+int64(w.settings.RatePeriodS)*1000 <= w.now })
		resumes := slices.ContainsFunc(slices.Collect(maps.Values(wakes)), func(at int64) bool { return at <= w.now })
		published, _ := w.f.ReadyMessages("q")
		receipt, d := w.take("q")
		runs := resumes || len(starts) < int(limit)
		if (d.GetDelivery() > 1) != resumes || (d != nil) != runs || (published > 0) != runs {
			t.Fatalf("at %d, %d jobs are published, and {%v} runs; waits end at %v, and jobs began at %d",
				w.now, published, d, wakes, starts)
		}
		if d == nil {
			continue
		}
		if !resumes {
			starts = append(starts, w.now)
		}
		wakes[d.Number] = w.waitOrFinish(receipt)
	}
}

// waitOrFinish ends a run in the queue q, and returns when the job must be ready again.
func (w *witness) waitOrFinish(receipt *fsmpb.Receipt) int64 {
	r := &fsmpb.MessageReturn{Receipt: receipt, Wait: &fsmpb.Wait{Name: fmt.Sprint(receipt.Delivery)}}
	switch one(w.t, "work", []string{"sleep", "signal", "finish", "call"}) {
	case "sleep":
		r.Wait.Kind = one(w.t, "kind", []fsmpb.StepKind{sleepEntry, signalEntry})
		r.DelayS = new(uint32(draw(w.t, "delay", 0, 2)))
		w.mustReturn("a sleep", "q", r)
	case "signal":
		r.Wait.Kind = signalEntry
		w.mustReturn("a wait", "q", r)
		w.apply(signalJob("q", &fsmpb.Receipt{Number: receipt.Number}, r.Wait.Name, ""))
	case "call":
		r.Wait.Kind, r.Wait.Queue, r.Wait.Children = callEntry, "parts", []*fsmpb.NewMessage{{}}
		w.mustReturn("a call", "q", r)
		w.apply(deleteReceived("parts", w.apply(receive("parts", 1))))
	default:
		w.apply(commandOf(nil, "q", &fsmpb.Operation{Delete: receipt}))
		return math.MaxInt64
	}
	return w.now + int64(r.GetDelayS())*1000
}
