package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// callWitness retries one parent until all its children have succeeded. It checks these guarantees
// with nothing but its own commands and their results:
//
//   - A retry repeats no saved step of a child, and no child that is done.
//   - A call that has fitted once can be retried.
//   - Each item gets the result of its own child, also if a retry has the items in another order.
//
// On the way, children die, move, lose their last lease and finish late.
type callWitness struct {
	*witness
	parent uint64
	items  []*callItem // in the order of the first call
	done   bool
}

// callItem is what the witness knows about one item, whichever job runs it.
type callItem struct {
	body    string
	queue   string         // of the latest delivery
	receipt *fsmpb.Receipt // of the current run, whose lease may have expired; nil: none
	saved   []string       // confirmed steps
	done    bool
}

var childQueues = []string{"parts", "spare"}

// newWitness starts a state machine whose limits of steps are the real ones, unless change sets them.
func newWitness(t *rapid.T, change func(*budgets)) *witness {
	w := &witness{t: t, fs: vfs.NewMem(), budget: drawBudgets(t), now: 1_700_000_000_000}
	w.budget.steps, w.budget.stepsBytes, w.budget.signalsBytes = limits.MaxSteps, limits.MaxStepsBytes, limits.MaxSignalsBytes
	if change != nil {
		change(&w.budget)
	}
	w.open()
	t.Cleanup(func() { w.f.Close() })
	return w
}

// create creates a queue whose leases last three seconds.
func (w *witness) create(name string, o *fsmpb.QueueSettings) {
	c := createQueue(name)
	o.MaxLength, o.VisibilityTimeoutS = cmp.Or(o.MaxLength, unlimited), 3
	c.GetCreateQueue().Settings = o
	w.apply(c)
}

// take receives a job with its content and its step records, or returns nil.
func (w *witness) take(queue string) (*fsmpb.Receipt, *fsmpb.Delivery) {
	return w.takeWith(receive(queue, 1))
}

func (w *witness) takeWith(c *fsmpb.Command) (*fsmpb.Receipt, *fsmpb.Delivery) {
	r := w.apply(c).GetReceive()
	if len(r.Deliveries) == 0 {
		return nil, nil
	}
	w.f.FillMessages(r)
	return receiptsOf(r)[0], r.Deliveries[0]
}

func (w *witness) mustReturn(what, queue string, r *fsmpb.MessageReturn) *fsmpb.ReturnedMessage {
	returned := w.apply(returnJobs(queue, r)).GetReturn().Messages[0]
	if returned.Error != nil {
		w.t.Fatalf("%s fails with {%v}", what, returned.Error)
	}
	return returned
}

func TestRetriedCallsKeepTheirGuarantees(t *testing.T) {
	fewerChecks(t, 20)
	rapid.Check(t, callRound)
}

func callRound(t *rapid.T) {
	w := newCallWitness(t)
	steps := []func(){w.runChild, w.takeChild, w.runChild, w.runParent}
	for i := 0; i < 80 && !w.done; i++ {
		w.pass(one(t, "pause", []int64{0, 10, 300, 4_000, 0}))
		one(t, "step", steps)()
		if rarely(t, "restart", 100) {
			w.restart()
		}
	}
	for i := 0; !w.done; i++ {
		if i == 30 {
			t.Fatalf("the parent never finishes")
		}
		w.takeChild()
		for _, item := range w.items {
			w.finishChild(item)
		}
		w.runParent()
	}
}

// newCallWitness makes the first call. It often uses up the records of the parent, or the queue.
func newCallWitness(t *rapid.T) *callWitness {
	n := one(t, "items", []int{2, 4})
	w := &callWitness{witness: newWitness(t, func(b *budgets) {
		b.copiesBytes = one(t, "bytes of revived children", []int{limits.MaxCopiesBytes, 1})
		b.steps = one(t, "records", []int{limits.MaxSteps, 1 + n})
		b.stepsBytes = one(t, "bytes", []int{limits.MaxStepsBytes, len("call") + n*roomOfChild("call")})
	})}
	w.create("letters", &fsmpb.QueueSettings{})
	for _, name := range []string{"flows", "parts", "spare"} {
		w.create(name, &fsmpb.QueueSettings{
			MaxAttempts: 1, MaxLength: one(t, "max_length", []uint64{unlimited, uint64(n / 2)}),
			DeadLetterQueue: one(t, "dead_letter_queue", []string{"", "letters"}),
			Workflow:        uint32(draw(t, "workflow", 0, 1)),
			KeepFinishedS:   one(t, "keep_finished", []uint32{0, 60}),
		})
	}
	for i := range n {
		w.items = append(w.items, &callItem{body: fmt.Sprint("item ", i)})
	}
	w.parent = w.apply(send("flows", 1)).GetSend().First
	receipt, _ := w.take("flows")
	w.call("the first call", receipt, w.items)
	return w
}

func (w *callWitness) call(what string, r *fsmpb.Receipt, items []*callItem) {
	call := &fsmpb.Wait{Kind: callEntry, Name: "call", Queue: "parts"}
	for _, item := range items {
		content := encode(&fsmpb.Content{Body: item.body})
		call.Children = append(call.Children, &fsmpb.NewMessage{Content: content})
	}
	w.mustReturn(what, "flows", &fsmpb.MessageReturn{Receipt: r, Wait: call})
}

// runParent repeats a void call. A parent with a failed child dies, and is retried.
func (w *callWitness) runParent() {
	receipt, d := w.take("flows")
	if d == nil {
		return
	}
	if rarely(w.t, "a child ends while its parent runs", 4) {
		w.finishChild(one(w.t, "item", w.items))
	}
	records := slices.DeleteFunc(d.Steps, func(e *fsmpb.Step) bool { return e.VoidMs != 0 })
	if !slices.ContainsFunc(records, func(e *fsmpb.Step) bool { return e.Kind == callEntry }) {
		w.call("the retry of a call that has fitted once", receipt, rapid.Permutation(w.items).Draw(w.t, "items"))
		return
	}
	if len(records) != 1+len(w.items) {
		w.t.Fatalf("the parent of %d children runs with %v", len(w.items), records)
	}
	w.done = true
	for _, e := range records {
		if item := w.items[e.Index]; e.Error != "" {
			w.done = false
		} else if e.Kind == childEntry && (!item.done || e.Value != "result of "+item.body) {
			w.t.Fatalf("the parent gets {%v} for %+v", e, item)
		}
	}
	if !w.done {
		died := w.mustReturn("a death", "flows", &fsmpb.MessageReturn{Receipt: receipt, Dead: true, FailedStep: "call"})
		retry := &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: w.parent}}
		w.mustReturn("the retry of the parent", cmp.Or(died.Queue, "flows"), retry)
	}
}

func (w *callWitness) takeChild() {
	for _, queue := range childQueues {
		receipt, d := w.take(queue)
		if d == nil {
			continue
		}
		body := decoded(w.t, d.Message.Content, &fsmpb.Content{}).Body
		item := w.items[slices.IndexFunc(w.items, func(i *callItem) bool { return i.body == body })]
		if item.done {
			w.t.Fatalf("%s is done, and runs again as job %d", body, d.Number)
		}
		for _, name := range item.saved {
			if !slices.ContainsFunc(d.Steps, func(e *fsmpb.Step) bool { return e.Name == name && e.VoidMs == 0 }) {
				w.t.Fatalf("%s has saved %s, and runs as job %d with %v", body, name, d.Number, d.Steps)
			}
		}
		item.queue, item.receipt = queue, receipt
	}
}

func (w *callWitness) runChild() {
	item := one(w.t, "item", w.items)
	if item.receipt == nil {
		w.takeChild()
		return
	}
	r := &fsmpb.MessageReturn{Receipt: item.receipt}
	switch one(w.t, "work", []string{"save", "fail", "move", "finish", "save"}) {
	case "save":
		step := &fsmpb.Step{Name: one(w.t, "name", []string{"charge", "ship"}), Value: strings.Repeat("v", 400)}
		if w.apply(saveStep(item.queue, item.receipt, step)).GetChangeVisibility().Errors[0].Code == "" {
			item.saved = append(item.saved, step.Name)
		}
		return
	case "finish":
		w.finishChild(item)
		return
	case "fail":
		r.Error = "failed"
	case "move":
		r.Queue = "spare"
	}
	if w.apply(returnJobs(item.queue, r)).GetReturn().Messages[0].Error == nil {
		item.receipt = nil
	}
}

// finishChild ends the current run of an item, if it has one. A late worker can be too late.
func (w *callWitness) finishChild(item *callItem) {
	if item.receipt == nil {
		return
	}
	item.receipt.Lenient = true
	o := &fsmpb.Operation{Delete: item.receipt, Result: "result of " + item.body}
	item.done = w.apply(commandOf(nil, item.queue, o)).GetDelete().Errors[0].Code == ""
	item.receipt = nil
}
