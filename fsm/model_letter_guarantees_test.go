package fsm

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// These tests check guarantees for jobs that cross from one queue to another, without the model.

func TestSignalsFindTheirDeadLetters(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, sharedLettersRound)
}

// sharedLettersRound lets jobs of several queues die into one, with the same few keys. A signal by
// key must find the newest job of the queue that it names.
func sharedLettersRound(t *rapid.T) {
	w, sources := newWitness(t, nil), []string{"billing", "shipping", "mail"}
	w.create("letters", &fsmpb.QueueSettings{KeepFinishedS: one(t, "keep_finished", []uint32{0, 60})})
	for _, name := range sources {
		keep := one(t, "keep_finished", []uint32{0, 60})
		w.create(name, &fsmpb.QueueSettings{DeadLetterQueue: "letters", KeepFinishedS: keep})
	}
	letters := map[string][]uint64{} // by source and key, oldest first
	for range 30 {
		w.pass(one(t, "pause", []int64{0, 300, 4_000}))
		source, key := one(t, "source", sources), one(t, "key", []string{"k1", "k2"})
		known := letters[source+key]
		switch step := one(t, "step", []string{"die", "signal", "cancel", "send", "receive"}); {
		case step == "die":
			id := &fsmpb.Receipt{Number: w.apply(sendAll(source, &fsmpb.NewMessage{Key: key})).GetSend().First}
			w.mustReturn("a death", source, &fsmpb.MessageReturn{Receipt: id, Dead: true})
			known = append(known, id.Number)
		case step == "cancel" && len(known) > 0:
			i := draw(t, "dead letter", 0, len(known)-1)
			w.apply(cancelJob("letters", known[i]))
			known = slices.Delete(known, i, i+1)
		case step == "send":
			w.apply(sendAll("letters", &fsmpb.NewMessage{Key: key}))
		case step == "receive":
			w.take("letters")
		}
		letters[source+key] = known
		got := w.applyAs(witnessAdmin, signalJob(source, &fsmpb.Receipt{Key: key}, "go", ""))
		if got.GetSignalled() != slices.Max(append(known, 0)) {
			t.Fatalf("%s has the dead letters %d with the key %s, and a signal gets {%v}", source, known, key, got)
		}
	}
}

func TestOnlyReceiversDecideSteps(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, foreignStepsRound)
}

// foreignStepsRound lets a team save steps and begin waits in its own queue, and pass the jobs on in
// every way. They count in the other queue exactly if the team may receive from it.
func foreignStepsRound(t *rapid.T) {
	w, rights := newWitness(t, nil), []string{"manage shop", "send billing"}
	mayDecide := rarely(t, "with permission", 4)
	if mayDecide {
		rights = append(rights, "receive billing")
	}
	w.apply(createKey(teammate, rights...))
	w.create("billing", &fsmpb.QueueSettings{})
	w.create("shop", &fsmpb.QueueSettings{MaxAttempts: 1})
	w.applyAs(teammate, updateQueue(&fsmpb.UpdateQueue{Name: "shop", DeadLetterQueue: new("billing")}))
	for range 8 {
		if rarely(t, "the admin changes another setting", 4) {
			w.apply(updateQueue(&fsmpb.UpdateQueue{Name: "shop", RetryDelayS: new(uint32(1))}))
		}
		way := w.passOnSteps()
		w.pass(5_000)
		_, d := w.take("billing")
		decides := slices.ContainsFunc(d.GetSteps(), func(e *fsmpb.Step) bool { return e.VoidMs == 0 })
		if decides != mayDecide {
			t.Fatalf("after a %s by a key with %q, billing runs with %v", way, rights, d.GetSteps())
		}
		w.apply(purgeQueue("shop"))
		w.apply(purgeQueue("billing"))
	}
}

// passOnSteps tries to bring a job with a step or a wait from shop to billing, and returns how.
func (w *witness) passOnSteps() (way string) {
	w.apply(send("shop", 1))
	receipt, _ := w.take("shop")
	id := &fsmpb.Receipt{Number: receipt.Number}
	way = one(w.t, "way", []string{"move", "death", "move by ID", "death by ID", "task", "lost lease"})
	if (way == "move by ID" || way == "task") && rapid.Bool().Draw(w.t, "waits") {
		wait := &fsmpb.Wait{Kind: signalEntry, Name: "approval"}
		w.applyAs(teammate, returnJobs("shop", &fsmpb.MessageReturn{Receipt: receipt, Wait: wait, DelayS: new(uint32(1))}))
	} else {
		w.applyAs(teammate, saveStep("shop", receipt, &fsmpb.Step{Name: "validate"}))
	}
	returns := map[string]*fsmpb.MessageReturn{
		"move": {Receipt: receipt, Queue: "billing"}, "move by ID": {Receipt: id, Queue: "billing"},
		"death": {Receipt: receipt, Dead: true}, "death by ID": {Receipt: id, Dead: true},
	}
	if r := returns[way]; r != nil {
		w.applyAs(teammate, returnJobs("shop", r))
	}
	if way == "task" {
		create := &fsmpb.CreateTask{Queue: "shop", Filter: &fsmpb.MessageFilter{}, Return: &fsmpb.MessageReturn{Queue: "billing"}}
		task := w.applyAs(teammate, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: create}}).GetTask()
		step := &fsmpb.StepTask{Id: task.GetId(), Numbers: []uint64{id.Number}, Last: true}
		w.applyAs(nil, &fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: step}})
	}
	return way
}

func TestOnlySendersEndWaits(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, foreignSignalRound)
}

// foreignSignalRound signals a dead letter through its source. The signal counts for the handler of
// the dead-letter queue exactly if its sender may send there. It always counts in the source.
func foreignSignalRound(t *rapid.T) {
	w, rights := newWitness(t, nil), []string{"send orders"}
	mayDecide := rarely(t, "with permission", 4)
	if mayDecide {
		rights = append(rights, "send refunds")
	}
	w.apply(createKey(teammate, rights...))
	w.create("refunds", &fsmpb.QueueSettings{})
	w.create("orders", &fsmpb.QueueSettings{DeadLetterQueue: "refunds"})
	id := &fsmpb.Receipt{Number: w.apply(sendAll("orders", &fsmpb.NewMessage{Key: "k"})).GetSend().First}
	moment := one(t, "moment", []string{"in the wait", "in the run", "before the run", "before the death"})
	signalIf := func(now string) {
		if now == moment {
			w.applyAs(teammate, signalJob("orders", &fsmpb.Receipt{Key: "k"}, "approval", ""))
		}
	}
	isApproved := func(d *fsmpb.Delivery) bool {
		return slices.ContainsFunc(d.GetSteps(), func(e *fsmpb.Step) bool { return e.Kind == signalEntry && e.VoidMs == 0 })
	}
	signalIf("before the death")
	w.mustReturn("a death", "orders", &fsmpb.MessageReturn{Receipt: id, Dead: true})
	signalIf("before the run")
	receipt, d := w.take("refunds")
	if !isApproved(d) {
		signalIf("in the run")
		wait := &fsmpb.Wait{Kind: signalEntry, Name: "approval"}
		w.mustReturn("a wait", "refunds", &fsmpb.MessageReturn{Receipt: receipt, Wait: wait})
		signalIf("in the wait")
		_, d = w.take("refunds")
	}
	if (d != nil) != mayDecide || isApproved(d) != mayDecide {
		t.Fatalf("after a signal %s by a key with %q, refunds gets {%v}", moment, rights, d)
	}
	w.mustReturn("a death", "refunds", &fsmpb.MessageReturn{Receipt: id, Dead: true})
	w.mustReturn("a retry", "refunds", &fsmpb.MessageReturn{Receipt: id, Queue: "orders"})
	if _, d = w.take("orders"); !isApproved(d) {
		t.Fatalf("after a signal %s and a retry, orders gets {%v}", moment, d)
	}
}
