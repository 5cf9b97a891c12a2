package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// orderWitness sends orders with one key to a queue. It knows no rule of keys,
// and checks after each event:
//
//   - No order begins while an earlier one can still ship or be undone, or has an open refund.
//   - No order waits for more than a minute with nothing in its way.
//   - A stop never voids a commit whose child was delivered.
//   - An order never ships after a confirmed stop with before_commit.
//   - Only a stop or a worker's decision sends a refund.
type orderWitness struct {
	*witness
	orders  []*witnessedOrder // oldest first
	refunds []uint64          // the open ones
	reached reach
}

type witnessedOrder struct {
	number  uint64
	job     *fsmpb.PeekedMessage // after the last event; nil: it has finished
	receipt *fsmpb.Receipt       // of its latest run; nil: it has not begun
	freeMS  int64                // since when it waits with nothing in its way; 0: it does not

	decided, stoppedInTime, atCarrier bool
}

func TestKeysKeepOrdersApart(t *testing.T) {
	fewerChecks(t, 15)
	setFlag(t, "rapid.seed", 1) // TestStateMachineMatchesModel tries others
	reached := reach{}
	rapid.Check(t, func(t *rapid.T) { countedOrdersRound(t, reached) })
	for _, name := range []string{
		"refund", "held order", "wait behind an order", "wait behind a refund", "withdrawn commit", "stop at the carrier",
	} {
		if reached[name] == 0 && !testing.Short() {
			t.Errorf("the shop never has a %s", name)
		}
	}
}

func ordersRound(t *rapid.T) { countedOrdersRound(t, reach{}) }

func countedOrdersRound(t *rapid.T, reached reach) {
	w := &orderWitness{witness: newWitness(t, nil), reached: reached}
	w.create("refunds", &fsmpb.QueueSettings{})
	w.create("carrier", &fsmpb.QueueSettings{})
	w.create("q", &fsmpb.QueueSettings{
		MaxAttempts: one(t, "max_attempts", []uint32{3, 1}), KeepFinishedS: one(t, "keep_finished", []uint32{0, 60}),
		RetentionS: one(t, "retention", []uint32{0, 30}), DeduplicationWindowS: one(t, "window", []uint32{0, 10}),
	})
	for range 150 {
		one(t, "event", []func(){w.work, w.resend, w.operate, w.work, w.serve, w.operate, w.wait})()
		w.pass(0)
		w.review()
	}
}

func (w *orderWitness) wait() {
	if w.idle(); rarely(w.t, "a minute", 3) {
		w.pass(61_000)
	}
}

func (w *orderWitness) resend() {
	how := one(w.t, "if exists", []fsmpb.IfExists{fsmpb.IfExists_REPLACE, fsmpb.IfExists_IGNORE, fsmpb.IfExists_UPDATE})
	if len(w.orders) == 0 && rarely(w.t, "by the window", 2) {
		how = jobstate.ByWindow
	}
	if sent := w.apply(sendWithKey("q", "k", how)).GetSend(); sent.Stored == 1 {
		w.orders = append(w.orders, &witnessedOrder{number: sent.First})
	}
}

func (w *orderWitness) order(number uint64) *witnessedOrder {
	return w.orders[slices.IndexFunc(w.orders, func(o *witnessedOrder) bool { return o.number == number })]
}

func (w *orderWitness) unfinished() []*witnessedOrder {
	return slices.DeleteFunc(slices.Clone(w.orders), func(o *witnessedOrder) bool { return o.job == nil })
}

// IsUnsettled reports whether an order holds a refund, or is in its commit.
func (o *witnessedOrder) isUnsettled() bool {
	return o.job.GetRollback().GetCompensations() > 0 || o.job.GetRollback().GetState() == jobstate.SagaCommitting
}

func (w *orderWitness) review() {
	w.refunds = nil
	peek := &fsmpb.PeekMessages{Queue: "refunds", Filter: &fsmpb.MessageFilter{}, Limit: 1_000}
	for _, p := range (&driver{fsm: w.f}).query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek().GetMessages() {
		if len(p.Failures) > 0 && strings.HasPrefix(p.Failures[0].Error, errcode.WarnCompensationInDoubt) { // it waits for an operator
			if o := w.order(codec.ContentOf(p.Message.Content).Compensates.GetJob()); !o.atCarrier {
				w.t.Fatalf("%+v has a refund in doubt, but no commit", o)
			}
			continue
		}
		w.refunds = append(w.refunds, p.Number)
		w.reached["refund"]++
		if o := w.order(codec.ContentOf(p.Message.Content).Compensates.GetJob()); !o.decided || o.atCarrier {
			w.t.Fatalf("%+v is refunded", o)
		}
	}
	isBehindOrder := false
	for _, o := range w.orders {
		if o.job = w.look("q", o.number); o.job.GetState() > jobstate.Dead {
			o.job = nil
		}
		if o.job == nil {
			continue
		}
		if o.atCarrier && o.job.Rollback.GetCommit() == "" {
			w.t.Fatalf("the carrier has got the order, but its commit is void: %v", o.job)
		}
		w.wantReasonToWait(o, isBehindOrder)
		isBehindOrder = isBehindOrder || o.job.State != jobstate.Dead || o.isUnsettled()
	}
}

func (w *orderWitness) wantReasonToWait(o *witnessedOrder, isBehindOrder bool) {
	since := o.freeMS
	switch o.freeMS = 0; {
	case o.receipt != nil || o.job.State != jobstate.Delayed:
	case isBehindOrder:
		w.reached["wait behind an order"]++
	case len(w.refunds) > 0:
		w.reached["wait behind a refund"]++
	case since == 0:
		o.freeMS = w.now
	case w.now-since > 60_000:
		w.t.Fatalf("nothing is in its way since %d, but at %d an order still waits: %v", since, w.now, o.job)
	default:
		o.freeMS = since
	}
}

func (w *orderWitness) begin(o *witnessedOrder, r *fsmpb.Receipt) {
	isInTheWay := func(other *witnessedOrder) bool { return other.number < o.number && other.isUnsettled() }
	if o.receipt == nil && (len(w.refunds) > 0 || slices.ContainsFunc(w.orders, isInTheWay)) {
		w.t.Fatalf("order %d begins beside the refunds %d and the orders %+v", o.number, w.refunds, w.unfinished()[0].job)
	}
	o.receipt = r
	if !rarely(w.t, "no charge", 5) {
		w.apply(tryWith("q", r, "charge", onRollback("refunds", "")))
	}
}

func (w *orderWitness) work() {
	if r, d := w.takeWith(receiveSagas("q", 1)); d != nil {
		w.begin(w.order(d.Number), r)
		return
	}
	i := slices.IndexFunc(w.orders, func(o *witnessedOrder) bool { return o.job.GetState() == jobstate.Leased })
	if i < 0 {
		return
	}
	o := w.orders[i]
	r := &fsmpb.MessageReturn{Receipt: o.receipt}
	switch work := one(w.t, "work", []string{"ship", "bug", "give up", "error", "finish"}); {
	case work == "finish", o.job.Rollback.GetState() == jobstate.SagaCommitted:
		w.apply(commandOf(nil, "q", &fsmpb.Operation{Delete: o.receipt}))
		return
	case work == "ship":
		r.Wait = &fsmpb.Wait{
			Kind: callEntry, Name: "ship", Queue: "carrier", Children: []*fsmpb.NewMessage{{}, {}},
			Stoppable: true, Rollback: &fsmpb.RollbackOptions{Commit: true},
		}
	case work == "error":
		r.Error = "down"
	default:
		r.Error, r.Dead, r.RollBack, r.Technical = work, true, true, work == "bug"
		o.decided = o.decided || !r.Technical
	}
	if w.apply(returnJobs("q", r)).GetReturn().Messages[0].State == jobstate.Dead && r.Technical && o.isUnsettled() {
		w.reached["held order"]++
	}
}

// serve runs a refund or a shipment. Its worker can also crash, or return the job untouched.
func (w *orderWitness) serve() {
	queue := one(w.t, "service", []string{"carrier", "refunds"})
	r, d := w.take(queue)
	if d == nil {
		return
	}
	if queue == "carrier" {
		o := w.order(d.Message.Parent.Number)
		if o.atCarrier = true; o.stoppedInTime {
			w.t.Fatalf("the order ships after a stop with before_commit: %v", o.job)
		}
	}
	switch end := one(w.t, "end", []string{"finish", "return", "die", "crash"}); end {
	case "finish":
		w.apply(commandOf(nil, queue, &fsmpb.Operation{Delete: r}))
	case "return", "die":
		w.apply(returnJobs(queue, &fsmpb.MessageReturn{Receipt: r, Dead: end == "die", NotBegun: end == "return"}))
	}
}

// operate never returns a waiting order, because that lets it begin at once.
func (w *orderWitness) operate() {
	all := w.unfinished()
	if len(all) == 0 {
		return
	}
	o := one(w.t, "order", all)
	switch one(w.t, "operator", []string{"stop", "signal", "retry", "stop", "cancel", "purge"}) {
	case "stop":
		w.stop(o)
	case "signal":
		w.applyAs(witnessAdmin, signalJob("q", &fsmpb.Receipt{Key: "k"}, fmt.Sprint(w.now), ""))
	case "retry":
		if o.job.State == jobstate.Dead && o.isUnsettled() {
			w.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: o.number}}))
		}
	case "cancel":
		w.apply(cancelWith("q", o.number, &fsmpb.Cancel{Force: o.job.State == jobstate.Dead}))
	case "purge":
		w.apply(purgeQueue("refunds"))
	}
}

func (w *orderWitness) stop(o *witnessedOrder) {
	c, beforeCommit := stopByID("q", o.number), rarely(w.t, "before the commit", 2)
	c.GetSignalMessage().BeforeCommit = beforeCommit
	if o.atCarrier {
		w.reached["stop at the carrier"]++
	}
	if w.applyAs(witnessAdmin, c).Error != nil {
		return
	}
	o.decided, o.stoppedInTime = true, o.stoppedInTime || beforeCommit
	if beforeCommit && o.job.Rollback.GetState() == jobstate.SagaCommitting {
		w.reached["withdrawn commit"]++
	}
}
