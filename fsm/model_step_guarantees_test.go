package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// flowWitness runs workflows as a worker does, and checks four guarantees with nothing but its own commands and their results:
//
//   - No saved step runs again.
//   - No confirmed signal is lost or taken twice.
//   - Each wait has exactly one outcome.
//   - Every parent wakes once, after its last child.
//
// On the way, leases expire, jobs move, die and are retried, children are purged or expire, and snapshots replace the state machine.
type flowWitness struct {
	*witness
	flows    []*flow
	children map[uint64]string // number -> the result that the witness has given it
}

// flow is what the witness knows about a workflow.
type flow struct {
	number  uint64
	queue   string
	receipt *fsmpb.Receipt // of the current run; nil: none
	entries []*fsmpb.Step  // that this run knows
	saved   []string       // confirmed steps
	signals []string       // confirmed values
	begun   map[string]int // how many waits with each name have begun
	owed    string         // the name of a wait that must have an outcome in the next run
	done    bool
}

// flowCode is the handler. The nth wait with a name takes the nth outcome.
var flowCode = []*fsmpb.Step{
	{Name: "charge"}, {Kind: signalEntry, Name: "approval"}, {Kind: callEntry, Name: "labels"}, {Name: "ship"},
	{Kind: signalEntry, Name: "approval"}, {Kind: sleepEntry, Name: "pause"}, {Kind: callEntry, Name: "mails"}, {Name: "review"},
}

const flowChildren = 3

var flowQueues = []string{"flows", "other"}

func TestStepsKeepTheirGuarantees(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, func(t *rapid.T) {
		w := &flowWitness{witness: newWitness(t, nil), children: map[uint64]string{}}
		w.begin()
		steps := []func(){w.run, w.signal, w.runChildren, w.run, w.disturb, w.run, w.run, w.runChildren, w.disturb}
		for range 100 {
			w.pass(one(t, "pause", []int64{0, 10, 300, 1_000, 4_000}))
			one(t, "step", steps)()
		}
		w.finish()
	})
}

func (w *flowWitness) begin() {
	for _, name := range []string{"letters", "flows", "other", "parts"} {
		create := createQueue(name)
		o := create.GetCreateQueue().Settings
		o.VisibilityTimeoutS, o.KeepFinishedS = 3, one(w.t, "keep_finished", []uint32{0, 2})
		o.Workflow = uint32(draw(w.t, "workflow", 0, 1))
		if name == "parts" {
			o.MaxAttempts, o.RetentionS = 2, one(w.t, "retention", []uint32{0, 5})
		} else if name != "letters" {
			o.DeadLetterQueue = one(w.t, "dead_letter_queue", []string{"letters", ""})
		}
		w.apply(create)
	}
	first := w.apply(send("flows", 3)).GetSend().First
	for i := range uint64(3) {
		w.flows = append(w.flows, &flow{number: first + i, queue: "flows", begun: map[string]int{}})
	}
}

// finish lets all children and waits end. No workflow may be left.
func (w *flowWitness) finish() {
	for range 20 * len(flowCode) {
		if !slices.ContainsFunc(w.flows, func(f *flow) bool { return !f.done }) {
			return
		}
		w.run()
		w.finishChildren(w.apply(receive("parts", 10)))
		w.pass(1_000)
	}
	for _, f := range w.flows {
		if !f.done {
			w.t.Fatalf("job %d never wakes: %v", f.number, w.look(f.queue, f.number))
		}
	}
}

// finishChildren gives each child of a receive a result of its own.
func (w *flowWitness) finishChildren(received *fsmpb.Result) {
	c := deleteReceived("parts", received)
	for _, r := range c.GetDeleteMessage().Receipts {
		w.children[r.Number] = fmt.Sprint("result of ", r.Number)
		c.GetDeleteMessage().Results = append(c.GetDeleteMessage().Results, w.children[r.Number])
	}
	w.apply(c)
}

func (w *witness) look(queue string, number uint64) *fsmpb.PeekedMessage {
	peek := &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: queue, Number: number}}}
	return only((&driver{fsm: w.f}).query(peek).GetPeek().GetMessages())
}

// run takes the jobs that are ready, and lets each job that runs do one thing.
func (w *flowWitness) run() {
	for _, queue := range flowQueues {
		r := w.apply(receive(queue, 10)).GetReceive()
		w.f.FillMessages(r)
		for i, receipt := range receiptsOf(r) {
			f := w.flows[receipt.Number-w.flows[0].number]
			f.receipt, f.entries = receipt, r.Deliveries[i].Steps
			w.wantEntries(f)
		}
	}
	for _, f := range w.flows {
		if f.receipt != nil {
			w.continueFlow(f)
		}
	}
}

func (f *flow) entriesOf(name string, kinds ...fsmpb.StepKind) []*fsmpb.Step {
	return slices.DeleteFunc(slices.Clone(f.entries), func(e *fsmpb.Step) bool {
		return e.Name != name || !slices.Contains(kinds, e.Kind)
	})
}

// outcomes returns the entries that the steps, waits or calls with a name take.
func (f *flow) outcomes(name string) []*fsmpb.Step {
	return f.entriesOf(name, stepEntry, signalEntry, timeoutEntry, sleepEntry, callEntry)
}

// wantEntries checks a delivery.
func (w *flowWitness) wantEntries(f *flow) {
	for _, name := range f.saved {
		if all := f.outcomes(name); len(all) != 1 || all[0].Value != "value of "+name {
			w.t.Fatalf("job %d has saved the step %s, and runs with %v", f.number, name, f.entries)
		}
	}
	var signals []string
	for _, e := range f.entriesOf("approval", signalEntry) {
		signals = append(signals, e.Value)
	}
	if !slices.Equal(signals, f.signals) {
		w.t.Fatalf("job %d runs with the signals %q, but %q are confirmed", f.number, signals, f.signals)
	}
	for _, name := range slices.Sorted(maps.Keys(f.begun)) {
		all := f.outcomes(name)
		tooMany := slices.ContainsFunc(all[min(len(all), f.begun[name]):], func(e *fsmpb.Step) bool { return e.Kind != signalEntry })
		if tooMany || name == f.owed && len(all) < f.begun[name] {
			w.t.Fatalf("%d waits of job %d for %s have the outcomes %v", f.begun[name], f.number, name, all)
		}
		if len(all) > 0 && all[0].Kind == callEntry {
			w.wantChildren(f, all[0])
		}
	}
}

// wantChildren checks that each child of a call has ended, and has told its parent once and truly.
func (w *flowWitness) wantChildren(f *flow, call *fsmpb.Step) {
	var reported []uint64
	for _, e := range f.entriesOf(call.Name, childEntry) {
		reported = append(reported, e.Child)
		child, result := w.look("parts", e.Child), w.children[e.Child]
		if child != nil && child.State < jobstate.Dead || call.Children[e.Index] != e.Child || e.Value != result || (e.Error == "") != (result != "") {
			w.t.Fatalf("job %d runs with %v, but that child is {%v} with the result %q", f.number, e, child, result)
		}
	}
	if slices.Sort(reported); len(reported) != flowChildren || !slices.Equal(reported, call.Children) {
		w.t.Fatalf("job %d has called %d, and runs after the end of %d", f.number, call.Children, reported)
	}
}

// continueFlow replays the handler, and does the first thing that has no entry.
func (w *flowWitness) continueFlow(f *flow) {
	seen := map[string]int{}
	for _, line := range flowCode {
		if seen[line.Name]++; len(f.outcomes(line.Name)) >= seen[line.Name] {
			continue
		}
		if line.Kind == stepEntry {
			w.save(f, line.Name)
		} else {
			w.wait(f, line, seen[line.Name])
		}
		return
	}
	c := &fsmpb.DeleteMessage{Queue: f.queue, Receipts: []*fsmpb.Receipt{f.receipt}}
	f.done = w.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}).GetDelete().Errors[0].Code == ""
	f.receipt = nil
}

func (w *flowWitness) save(f *flow, name string) {
	step := &fsmpb.Step{Name: name, Value: "value of " + name}
	if err := w.apply(saveStep(f.queue, f.receipt, step)).GetChangeVisibility().Errors[0]; err.Code != "" {
		w.t.Fatalf("job %d cannot save %s: %v", f.number, name, err)
	}
	f.saved, f.entries = append(f.saved, name), append(f.entries, step)
}

func (w *flowWitness) wait(f *flow, line *fsmpb.Step, nth int) {
	r := &fsmpb.MessageReturn{Receipt: f.receipt, Wait: &fsmpb.Wait{Kind: line.Kind, Name: line.Name}}
	if line.Kind == callEntry {
		r.Wait.Queue, r.Wait.Children = "parts", send("", flowChildren).GetSendMessage().Messages
	} else {
		r.DelayS = new(one(w.t, "delay", []uint32{6, 1, 0}))
	}
	for range draw(w.t, "requests", 1, 2) {
		if err := w.apply(returnJobs(f.queue, r)).GetReturn().Messages[0].Error; err != nil {
			w.t.Fatalf("job %d cannot wait for %s: %v", f.number, line.Name, err)
		}
	}
	f.receipt, f.begun[line.Name], f.owed = nil, nth, line.Name
}

// signal sends a signal, and sometimes repeats the request.
func (w *flowWitness) signal() {
	f := one(w.t, "job", w.flows)
	if f.done {
		return
	}
	value := fmt.Sprint(f.number, "/", len(f.signals))
	c := signalJob(f.queue, &fsmpb.Receipt{Number: f.number}, "approval", value)
	c.GetSignalMessage().IdempotencyKey = &fsmpb.IdempotencyKey{Key: value, RequestHash: []byte(value)}
	for range draw(w.t, "requests", 1, 2) {
		w.apply(c)
	}
	f.signals = append(f.signals, value)
}

// runChildren lets some children succeed, fail, or lose their worker.
func (w *flowWitness) runChildren() {
	received := w.apply(receive("parts", draw(w.t, "max", 1, 3)))
	switch one(w.t, "children", []string{"succeed", "fail", "crash"}) {
	case "succeed":
		w.finishChildren(received)
	case "fail":
		for _, r := range receiptsOf(received.GetReceive()) {
			w.apply(returnJobs("parts", &fsmpb.MessageReturn{Receipt: r, Error: "failed"}))
		}
	}
}

// disturb does what crashes and operators do.
func (w *flowWitness) disturb() {
	f := one(w.t, "job", w.flows)
	operator := func(queue string, r *fsmpb.MessageReturn) *fsmpb.ReturnedMessage {
		r.Receipt = &fsmpb.Receipt{Number: f.number}
		return w.apply(returnJobs(queue, r)).GetReturn().Messages[0]
	}
	switch one(w.t, "trouble", []string{"crash", "move", "death", "purge", "restart"}) {
	case "crash":
		f.receipt = nil
	case "move":
		if to := one(w.t, "to", flowQueues); operator(f.queue, &fsmpb.MessageReturn{Queue: to}).Error == nil {
			f.queue, f.receipt = to, nil
		}
	case "death": // it ends a wait without an outcome, and the handler waits again
		if died := operator(f.queue, &fsmpb.MessageReturn{Dead: true}); died.Error == nil {
			w.pass(10)
			operator(cmp.Or(died.Queue, f.queue), &fsmpb.MessageReturn{})
			f.receipt, f.owed = nil, ""
		}
	case "purge":
		w.apply(purgeQueue("parts"))
	default:
		w.restart()
	}
}
