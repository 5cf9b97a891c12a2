package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestAStopEndsOneWait(t *testing.T) {
	fewerChecks(t, 20)
	rapid.Check(t, stopRound)
}

// stopWitness stops one job again and again, and checks these guarantees without the model:
//
//   - All stops together end at most one wait, and every later run finds that record.
//   - That wait is stoppable, and has no other outcome. A stopped call has no open child.
//   - A stop is not lost: a stoppable wait without an end gets it.
type stopWitness struct {
	*witness
	job     uint64
	waits   map[string]*fsmpb.Wait // by name; each has its own
	asked   bool                   // a stop is confirmed
	stopped []string               // the waits that a stop has ended, as the latest run saw them
}

func stopRound(t *rapid.T) {
	w := &stopWitness{witness: newWitness(t, nil), waits: map[string]*fsmpb.Wait{}}
	w.create("letters", &fsmpb.QueueSettings{})
	w.create("parts", &fsmpb.QueueSettings{})
	w.create("q", &fsmpb.QueueSettings{
		Workflow:        uint32(draw(t, "workflow", 0, 1)),
		DeadLetterQueue: one(t, "dead_letter_queue", []string{"", "letters"}),
	})
	w.job = w.apply(send("q", 1)).GetSend().First
	for range 30 {
		if r := w.beginRun(); r != nil && !rarely(t, "crash", 8) {
			w.wait(r)
		}
		w.disturb()
		w.idle()
	}
	w.stop()
	for i := 0; w.stopped == nil; i++ {
		if i == 10 {
			t.Fatalf("the stop never ends a wait: %v", w.look("q", w.job))
		}
		w.pass(4_000)
		w.drain("parts")
		if r := w.beginRun(); r != nil {
			w.waits["last"] = &fsmpb.Wait{Kind: signalEntry, Name: "last", Stoppable: true}
			w.mustReturn("a wait", "q", &fsmpb.MessageReturn{Receipt: r, Wait: w.waits["last"]})
		}
	}
}

func (w *stopWitness) stop() {
	w.apply(stopByID("q", w.job))
	w.asked = true
}

// BeginRun receives the job and checks its records. It returns nil if the job is not ready.
func (w *stopWitness) beginRun() *fsmpb.Receipt {
	r, d := w.takeAsNewWorker("q")
	if d == nil {
		return nil
	}
	var stopped []string
	for _, e := range d.Steps {
		if e.Kind == stopEntry && e.VoidMs == 0 {
			stopped = append(stopped, e.Name)
			w.wantOnlyEnd(e, d.Steps)
		}
	}
	if len(stopped) > 1 || w.stopped != nil && !slices.Equal(stopped, w.stopped) {
		w.t.Fatalf("a stop had ended %q, and now %q", w.stopped, stopped)
	}
	w.stopped = stopped
	return r
}

func (w *stopWitness) wantOnlyEnd(stop *fsmpb.Step, records []*fsmpb.Step) {
	if wait := w.waits[stop.Name]; !w.asked || !wait.GetStoppable() || wait.Kind != stop.Ends {
		w.t.Fatalf("{%v} ends {%v}; somebody has asked for it: %t", stop, wait, w.asked)
	}
	isOpen := func(child uint64) bool { return w.look("parts", child) != nil }
	for _, e := range records {
		goesOn := e.Kind == sleepEntry || e.Kind == timeoutEntry || slices.ContainsFunc(e.Children, isOpen)
		if e.Name == stop.Name && goesOn {
			w.t.Fatalf("{%v} has not ended {%v}", stop, e)
		}
	}
}

func (w *stopWitness) wait(r *fsmpb.Receipt) {
	wait := &fsmpb.Wait{
		Kind: one(w.t, "kind", []fsmpb.StepKind{callEntry, sleepEntry, signalEntry}),
		Name: fmt.Sprint(r.Delivery), Stoppable: !rarely(w.t, "unstoppable", 3),
	}
	if wait.Kind == callEntry {
		wait.Queue, wait.Children, wait.HasTimeout = "parts", []*fsmpb.NewMessage{{}, {}}, true
	}
	w.waits[wait.Name] = wait
	for range draw(w.t, "requests", 1, 2) {
		w.mustReturn("a wait", "q", &fsmpb.MessageReturn{Receipt: r, Wait: wait, DelayS: new(uint32(2))})
	}
}

func (w *stopWitness) disturb() {
	id := &fsmpb.Receipt{Number: w.job}
	switch one(w.t, "event", []string{"child runs", "children end", "stop", "death"}) {
	case "child runs":
		w.takeAsNewWorker("parts")
	case "children end":
		w.drain("parts")
	case "stop":
		w.stop()
	case "death":
		died := w.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: id, Dead: true})).GetReturn().Messages[0]
		if died.Error == nil {
			w.mustReturn("a retry", cmp.Or(died.Queue, "q"), &fsmpb.MessageReturn{Receipt: id})
		}
	}
}
