package fsm

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// sagaWitness keeps the books of a shop whose workers and operators do anything in any order. It
// knows no rule of rollbacks, and checks after each event:
//
//   - Each confirmed compensation was sent once, or an unfinished job holds it. Only a successful
//     commit, a forced cancel and a purge may drop it.
//   - None is sent after a try of a commit, unless the commit has given up or a stop was forced.
//   - A job whose compensation was sent is cancelled.
type sagaWitness struct {
	*witness
	orders  map[uint64]*sagaOrder // all jobs that have run, also children
	reached reach
	noBank  bool // the queue of the compensations is deleted
}

type sagaOrder struct {
	number         uint64
	parent         *fsmpb.Parent
	receipt        *fsmpb.Receipt // of its latest run, which may have ended
	turn           uint32
	owed           []string // the bodies of its compensations
	tried, shipped bool     // its commit
	triedStep      bool     // its commit is the step ship
	excuse         string   // why an earlier try of its commit had no effect
	ended          bool
}

func TestSagasShipOrRefund(t *testing.T) {
	fewerChecks(t, 10)
	setFlag(t, "rapid.seed", 1) // TestStateMachineMatchesModel tries others
	reached := reach{}
	rapid.Check(t, func(t *rapid.T) { countedSagaRound(t, reached) })
	for _, name := range []string{"refund", "refund after force", "refund after giving up", "shipment"} {
		if reached[name] == 0 && !testing.Short() {
			t.Errorf("the shop never has a %s", name)
		}
	}
}

func sagaRound(t *rapid.T) { countedSagaRound(t, reach{}) }

func countedSagaRound(t *rapid.T, reached reach) {
	w := &sagaWitness{witness: newWitness(t, nil), orders: map[uint64]*sagaOrder{}, reached: reached}
	w.create("letters", &fsmpb.QueueSettings{})
	w.create("refunds", &fsmpb.QueueSettings{MaxLength: 1, RetentionS: 1})
	w.create("q", &fsmpb.QueueSettings{
		Workflow: 1, KeepFinishedS: 86_400, DeadLetterQueue: "letters",
		MaxAttempts: one(t, "max_attempts", []uint32{3, 1}), RetentionS: one(t, "retention", []uint32{0, 5}),
	})
	for range 200 {
		switch open := w.openOrders(); {
		case len(open) == 0 || rarely(t, "another run", 8):
			w.beginRuns()
		case rarely(t, "operator", 5):
			w.operate(one(t, "order", open))
		default:
			w.work(latest(t, "order", open))
		}
		if rarely(t, "time passes", 4) {
			w.idle()
		}
		w.balance()
	}
	w.closeShop()
}

func (w *sagaWitness) openOrders() (all []*sagaOrder) {
	for _, number := range sortedKeys(w.orders) {
		if o := w.orders[number]; !o.ended {
			all = append(all, o)
		}
	}
	return all
}

// closeShop checks that an operator can get every refund that is still held.
func (w *sagaWitness) closeShop() {
	if w.noBank {
		w.toggleBank()
	}
	owes := func(o *sagaOrder) bool { return len(o.owed) > 0 }
	for round := 0; slices.ContainsFunc(w.openOrders(), owes); round++ {
		for _, o := range slices.Backward(w.openOrders()) {
			if round == 5 && owes(o) {
				w.t.Fatalf("%q is never sent: %v", o.owed, w.look("q", o.number))
			}
			w.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: o.number}, Dead: true}))
			w.force(o)
		}
		w.pass(10_000)
		w.balance()
	}
}

func (w *sagaWitness) balance() {
	w.pass(0)
	if ready, _ := w.f.ReadyMessages("refunds"); ready > 0 {
		for _, body := range w.drain("refunds") {
			w.bookRefund(body)
		}
	}
	for _, o := range w.openOrders() {
		job := w.look("q", o.number)
		o.ended = job == nil || job.State > jobstate.Dead || job.Queue != "" // or it is a dead letter
		for _, body := range o.owed {
			if o.ended || !slices.ContainsFunc(job.Steps, func(e *fsmpb.Step) bool { return e.Value == body }) {
				w.t.Fatalf("the refund %s is lost: {%v}", body, job)
			}
		}
		if job.GetRestarts() > o.turn {
			o.turn, o.tried, o.triedStep, o.shipped = job.Restarts, false, false, false
		}
	}
}

func (w *sagaWitness) bookRefund(body string) {
	for _, o := range w.orders {
		if !slices.Contains(o.owed, body) {
			continue
		}
		if job := w.look("q", o.number); o.tried && !w.isWithdrawn(o, job) || job.GetState() != jobstate.Cancelled {
			w.t.Fatalf("the refund %s is sent, although the order may ship: {%v}", body, job)
		}
		o.owed = without(o.owed, []string{body})
		w.reached["refund"+o.excuse]++
		return
	}
	w.t.Fatalf("the refund %s is sent twice, after a shipment, or without a charge", body)
}

// isWithdrawn reports whether an order was stopped during the call deliver, and no child of that call has run or still can.
func (w *sagaWitness) isWithdrawn(o *sagaOrder, job *fsmpb.PeekedMessage) bool {
	mayShip := func(child uint64) bool {
		left := w.look("q", child)
		return w.orders[child] != nil || left != nil && left.State != jobstate.Cancelled
	}
	return job.GetStop() != nil && !o.triedStep && !slices.ContainsFunc(job.Steps, func(e *fsmpb.Step) bool {
		return e.Name == "deliver" && slices.ContainsFunc(e.Children, mayShip)
	})
}

func (w *sagaWitness) beginRuns() {
	if ready, _ := w.f.ReadyMessages("q"); ready == 0 {
		how := one(w.t, "if exists", []fsmpb.IfExists{fsmpb.IfExists_REPLACE, sendAsSignal, sendOnce})
		w.apply(sendWithKey("q", fmt.Sprint(len(w.orders)-draw(w.t, "older key", 0, 1)), how))
	}
	for r, d := w.takeWith(receiveSagas("q", 1)); d != nil; r, d = w.takeWith(receiveSagas("q", 1)) {
		if w.orders[d.Number] == nil {
			w.orders[d.Number] = &sagaOrder{number: d.Number, parent: d.Message.Parent}
		}
		w.orders[d.Number].receipt, w.orders[d.Number].ended = r, false
		if !rarely(w.t, "no charge", 4) {
			w.begin(w.orders[d.Number], "charge")
		}
	}
}

func (w *sagaWitness) isSaved(o *sagaOrder, name string) bool {
	return slices.ContainsFunc(w.look("q", o.number).Steps, func(e *fsmpb.Step) bool {
		return e.Name == name && e.VoidMs == 0 && (e.Kind == stepEntry || e.Kind == callEntry)
	})
}

func (w *sagaWitness) confirms(change *fsmpb.Command) bool {
	return w.apply(change).GetChangeVisibility().Errors[0].Code == ""
}

// begin tries the step charge or ship, or makes the call book or deliver. ship and deliver commit.
func (w *sagaWitness) begin(o *sagaOrder, name string) {
	if w.isSaved(o, name) {
		return
	}
	body := fmt.Sprint(o.number, "/", o.turn, "/", name)
	options, began := onRollback("refunds", body), false
	options.Commit = name == "ship" || name == "deliver"
	if name == "charge" || name == "ship" {
		began = w.confirms(tryWith("q", o.receipt, name, options))
	} else {
		w.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: o.receipt, DelayS: new(uint32(8)), Wait: &fsmpb.Wait{
			Kind: callEntry, Name: name, Queue: "q", Children: []*fsmpb.NewMessage{{}},
			Stoppable: true, HasTimeout: true, Rollback: options,
		}}))
		began = w.isSaved(o, name)
	}
	if began && !o.shipped {
		o.owed, o.tried = append(without(o.owed, []string{body}), body), o.tried || options.Commit
		o.triedStep = o.triedStep || name == "ship"
	}
}

func (w *sagaWitness) ships(o *sagaOrder) {
	if o.tried {
		o.shipped, o.owed = true, nil
		w.reached["shipment"]++
	}
}

// endShipping saves any outcome of the step ship, after another try.
func (w *sagaWitness) endShipping(o *sagaOrder) {
	if w.isSaved(o, "ship") || !w.confirms(tryWith("q", o.receipt, "ship", &fsmpb.RollbackOptions{Commit: true})) {
		return
	}
	o.tried, o.triedStep = true, true
	step := one(w.t, "outcome", []*fsmpb.Step{{}, {Error: "refused", NoEffect: true}, {Error: "timeout"}})
	step.Name = "ship"
	switch {
	case !w.confirms(saveStep("q", o.receipt, step)):
	case step.NoEffect:
		o.tried, o.triedStep, o.excuse = false, false, " after giving up"
	case step.Error == "":
		w.ships(o)
	}
}

func (w *sagaWitness) work(o *sagaOrder) {
	switch work := one(w.t, "work", []string{"return", "end shipping", "ship", "finish", "book", "deliver"}); work {
	case "end shipping":
		w.endShipping(o)
	case "finish":
		o.receipt.Lenient = true
		w.apply(commandOf(nil, "q", &fsmpb.Operation{Delete: o.receipt, AllRead: true}))
		if o.parent.GetCall() == "deliver" && w.look("q", o.number).GetState() == jobstate.Done {
			w.ships(w.orders[o.parent.Number])
		}
	case "return":
		r := one(w.t, "return", []*fsmpb.MessageReturn{
			{Dead: true, Error: "declined", RollBack: true}, {Error: "bug"}, {Stopped: true},
			{Dead: true, FailedStep: "ship"}, {Restart: &fsmpb.Restart{}}, {},
			{Wait: &fsmpb.Wait{Kind: sleepEntry, Name: "nap", Stoppable: true}, DelayS: new(uint32(2))},
		})
		r.Receipt = o.receipt
		w.apply(returnJobs("q", r))
	default:
		w.begin(o, work)
	}
}

func (w *sagaWitness) force(o *sagaOrder) {
	if w.applyAs(witnessAdmin, forceStop("q", o.number)).Error == nil && o.tried && !o.shipped {
		o.tried, o.triedStep, o.excuse = false, false, " after force"
	}
}

func (w *sagaWitness) toggleBank() {
	w.noBank = !w.noBank
	if w.noBank {
		w.apply(deleteQueue("refunds"))
	} else {
		w.create("refunds", &fsmpb.QueueSettings{})
	}
}

func (w *sagaWitness) operate(o *sagaOrder) {
	switch event := one(w.t, "event", []string{"stop", "retry", "force", "cancel", "bank"}); {
	case event == "bank", w.noBank && rarely(w.t, "repair", 2):
		w.toggleBank()
	case event == "stop":
		w.apply(stopByID("q", o.number))
	case event == "retry":
		r := one(w.t, "retry", []*fsmpb.MessageReturn{{}, {Dead: true}, {Redo: []string{"ship"}}})
		r.Receipt = &fsmpb.Receipt{Number: o.number}
		w.apply(returnJobs("q", r))
	case event == "force":
		w.force(o)
	case rarely(w.t, "purge", 10):
		w.apply(purgeQueue("q"))
		for _, other := range w.orders {
			other.owed = nil
		}
	case rarely(w.t, "force", 2):
		w.apply(cancelWith("q", o.number, &fsmpb.Cancel{Force: true}))
		o.owed = nil
	default:
		w.apply(cancelJob("q", o.number))
	}
}
