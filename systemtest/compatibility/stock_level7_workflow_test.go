//go:build system

package compatibility

import (
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

func (s *level7Stock) storeWorkflows() {
	s.storeReplayMarks()
	s.storeFatalSignal()
	s.storeDoubtfulCharge()
	s.storeHeldGroup()
	s.storeRivals()
	s.storeSetGuest()
	s.storePlainPause()
}

func (s *level7Stock) useWorkflows() {
	s.useReplayMarks()
	s.useFatalSignal()
	s.useDoubtfulCharge()
	s.useHeldGroup()
	s.useRivals()
	s.useSetGuest()
	s.usePlainPause()
}

// storeReplayMarks leaves a waiting job with all that a worker needs to notice changed code and to
// restore the types of values.
func (s *level7Stock) storeReplayMarks() {
	replays := s.in("replays")
	s.create(replays.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.send(replays.queue, client.Message{Body: "marked", Key: "marked"})
	job := replays.lease("marked")
	replays.renew(job, "Try", fields{"Name": "price", "OnRollback": fields{"Queue": s.n(replays.queue), "MessageBody": "undo"}})
	replays.renew(job, "Try", fields{"Name": "hedge", "Count": 1, "Attempts": 2, "Cancelled": true})
	replays.renew(job, "Step", fields{"Name": "price", "Value": "9.50", "Meta": "decimal", "ReplayMs": 1500, "Parallel": true})
	replays.awaitDecision(job)
	replays.signal("marked", "approve")
	replays.act("ReturnMessage", replays.lease("marked", "compensation price: undo", "step price: 9.50", "signal approve: 1"),
		fields{"Wait": fields{"Kind": "signal", "Name": "deliver", "Read": 3}})
}

func (s *level7Stock) useReplayMarks() {
	replays := s.in("replays")
	equal(s.t, "a wait has got the signal", s.peek(replays.queue, client.ByKey("marked")).Steps[2].Awaited, true)
	replays.signal("marked", "deliver")
	job := replays.lease("marked", "compensation price: undo", "step price: 9.50", "signal approve: 1", "signal deliver: 1")
	price := job.Steps[1]
	equal(s.t, "marks of a step", fmt.Sprint(price.Meta, " ", price.ReplayMs, " ", price.Parallel), "decimal 1500 true")
	equal(s.t, "tries of a cancelled step", job.Tries, []stepTry{{Name: "hedge", Count: 1, Cancelled: true}})
	replays.act("DeleteMessage", job, fields{})
}

// storeFatalSignal leaves a job that has died of a signal which its handler could not read.
func (s *level7Stock) storeFatalSignal() {
	replays := s.in("replays")
	s.add(replays.queue, client.Message{Body: "confused", Key: "confused"})
	replays.signal("confused", "approve")
	replays.act("ReturnMessage", replays.lease("confused", "signal approve: 1"),
		fields{"Dead": true, "Error": "invalid", "FailedStep": "approve", "FailedSignal": 1})
}

func (s *level7Stock) useFatalSignal() {
	replays := s.in("replays")
	get(s.api.Signal(s.t.Context(), s.n(replays.queue), s.job("confused"), "approve", "2"))(s.t)
	s.returnJob(replays.queue, s.job("confused"), client.ReturnOptions{})
	replays.act("DeleteMessage", replays.lease("confused", "void signal approve: 1", "signal approve: 2"), fields{})
}

// storeDoubtfulCharge leaves the dead compensation of an order that has shipped after a failed
// charge, and an order that has still to do so.
func (s *level7Stock) storeDoubtfulCharge() {
	payments := s.in("payments")
	s.create("doubts", client.QueueSettings{VisibilityTimeout: hour})
	s.create(payments.queue, client.QueueSettings{VisibilityTimeout: hour})
	failCharge := func(key string) sagaJob {
		s.send(payments.queue, client.Message{Body: key, Key: key})
		job := payments.lease(key)
		refund := fields{"Queue": s.n("doubts"), "MessageBody": "refund " + key}
		payments.renew(job, "Try", fields{"Name": "charge", "OnRollback": refund})
		payments.renew(job, "Step", fields{"Name": "charge", "Error": "timeout", "Technical": true})
		return job
	}
	payments.ship(failCharge("shipped"))
	payments.awaitDecision(failCharge("undecided"))
}

func (s *level7Stock) useDoubtfulCharge() {
	t, ctx, payments := s.t, s.t.Context(), s.in("payments")
	_, err := s.api.PurgeQueue(ctx, s.n("doubts"))
	equal(t, "purge of a compensation", codeOf(err), client.CodeConfirmationNeeded)
	payments.signal("undecided", "approve")
	payments.ship(payments.lease("undecided",
		"compensation charge: refund undecided", "step charge: error timeout", "signal approve: 1"))

	s.receiveNothing("doubts", "an operator decides about these refunds")
	for _, refund := range collect(t, s.api.Peek(ctx, s.n("doubts"), client.Filter{State: client.Dead})) {
		_, err := s.api.Return(ctx, s.n("doubts"), client.ByID(refund.MessageID), client.ReturnOptions{})
		equal(t, "retry of a doubtful refund", codeOf(err), client.CodeCompensationsHeld)
		s.returnJob("doubts", client.ByID(refund.MessageID), client.ReturnOptions{Force: true})
	}
	s.receive("doubts", "refund shipped", "refund undecided")
}

// storeHeldGroup leaves a FIFO group that waits for the compensation of its first job.
func (s *level7Stock) storeHeldGroup() {
	ledger := s.in("ledger")
	s.create("reversals", client.QueueSettings{VisibilityTimeout: hour})
	s.create(ledger.queue, client.QueueSettings{VisibilityTimeout: hour, FIFO: true, DeduplicateContent: true})
	s.send(ledger.queue, client.Message{Body: "booking 1", Group: "account"})
	job := ledger.lease("booking 1")
	ledger.renew(job, "Try", fields{"Name": "book", "OnRollback": fields{"Queue": s.n("reversals"), "MessageBody": "reverse"}})
	ledger.renew(job, "Step", fields{"Name": "book", "Value": "booked", "Meta": "text"})
	ledger.act("ReturnMessage", job, fields{"Dead": true, "Error": "declined", "RollBack": true})
	s.send(ledger.queue, client.Message{Body: "booking 2", Group: "account"})
}

func (s *level7Stock) useHeldGroup() {
	s.receiveNothing("ledger", "a compensation holds the group")
	s.finish("reversals", "reverse", "")
	s.receiveSoon("ledger", "booking 2")
}

// storeRivals leaves a dead order whose work a newer job with its key has done.
func (s *level7Stock) storeRivals() {
	s.create("rivals", client.QueueSettings{VisibilityTimeout: hour})
	s.add("rivals", client.Message{Body: "first try", Key: "order", IfExists: client.IfExistsIgnore})
	s.in("rivals").act("ReturnMessage", s.in("rivals").lease("first try"), fields{"Dead": true, "Error": "outage"})
	s.send("rivals", client.Message{Body: "second try", Key: "order", IfExists: client.IfExistsIgnore})
	s.finish("rivals", "second try", "")
}

func (s *level7Stock) useRivals() {
	_, err := s.api.Return(s.t.Context(), s.n("rivals"), s.job("first try"), client.ReturnOptions{})
	equal(s.t, "retry of an order that has shipped since", codeOf(err), client.CodeKeyTaken)
}

// storeSetGuest leaves a sealed set that counts the original of its only send.
func (s *level7Stock) storeSetGuest() {
	s.create("photos", client.QueueSettings{VisibilityTimeout: hour})
	s.create("albums", client.QueueSettings{VisibilityTimeout: hour})
	get(s.api.CreateSet(s.t.Context(), s.n("album"), client.SetSettings{
		Queue: s.n("albums"), Message: &client.Message{Body: "complete"},
	}))(s.t)
	photo := client.Message{Body: "photo", Key: "photo", IfExists: client.IfExistsIgnore}
	s.send("photos", photo)
	photo.Set = s.n("album")
	s.send("photos", photo)
	get(s.api.SealSet(s.t.Context(), s.n("album")))(s.t)
}

func (s *level7Stock) useSetGuest() {
	s.receiveNothing("albums", "the set waits for its guest")
	s.finish("photos", "photo", "")
	s.waitReady("albums", 1)
	counts, _ := s.receive("albums", "complete")[0].SetCounts()
	equal(s.t, "counts of a set with a guest", counts, client.SetCounts{Name: s.n("album"), Total: 1, Done: 1})
}

// storePlainPause leaves a queue whose jobs without a group are paused.
func (s *level7Stock) storePlainPause() {
	plain := s.in("paused-plain")
	s.create(plain.queue, client.QueueSettings{VisibilityTimeout: hour})
	s.send(plain.queue, client.Message{Body: "limited"})
	plain.renew(plain.lease("limited"), "Pause", fields{"Scope": "group", "Seconds": hour})
	s.send(plain.queue, client.Message{Body: "plain"})
}

func (s *level7Stock) usePlainPause() {
	s.send("paused-plain", client.Message{Body: "grouped", Group: "a"})
	s.receive("paused-plain", "grouped")
	s.receiveNothing("paused-plain", "a job has paused the jobs without a group")
	s.resume("paused-plain")
	s.receiveSoon("paused-plain", "plain")
}
