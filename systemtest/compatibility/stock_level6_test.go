//go:build system

package compatibility

import (
	"encoding/json"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// level6Stock is the part of a stock that needs level 6. Only the recording of 0.7 has the queue
// "old-orders", whose two waiting workflows have begun with edition 1.
type level6Stock struct {
	*stock
	orders, oldOrders *sagaStock
	// ids has the message IDs by body.
	ids map[string]string
}

func emptyLevel6Stock(base *stock) *level6Stock {
	return &level6Stock{
		stock: base, ids: map[string]string{},
		orders: &sagaStock{base, "orders"}, oldOrders: &sagaStock{base, "old-orders"},
	}
}

func newLevel6Stock(base *stock) *level6Stock {
	s := emptyLevel6Stock(base)
	s.storeOrders()
	s.storeGroupLimiter()
	s.storeRateLimiter()
	s.storeRepairs()
	return s
}

// useData checks what also survives a restore.
func (s *level6Stock) useData() {
	s.useOrders()
	if s.c.origin == release.Level6 {
		s.useOldOrders()
	}
	s.useGroupLimiter()
	s.useRateLimiter()
	s.useRepairs()
}

// createWith creates a queue with settings that only the HTTP API takes.
func (s *stock) createWith(queue string, settings fields) {
	s.t.Helper()
	settings["name"], settings["visibility_timeout"] = s.n(queue), hour
	s.c.request(http.MethodPost, "/v1/queues", string(get(json.Marshal(settings))(s.t)))
}

// chargeOrder sends an order, receives it, and saves a step whose compensation goes to "undo".
func (s *sagaStock) chargeOrder(key string) sagaJob {
	s.t.Helper()
	s.send(s.queue, client.Message{Body: key, Key: key, IfExists: client.IfExistsIgnore})
	job := s.lease(key)
	refund := fields{"Queue": s.n("undo"), "MessageBody": "refund " + key}
	s.renew(job, "Try", fields{"Name": "charge", "OnRollback": refund})
	s.renew(job, "Step", fields{"Name": "charge", "Value": "paid"})
	return job
}

// failPacking ends an order with a step that has used up its attempts.
func (s *sagaStock) failPacking(job sagaJob) {
	s.t.Helper()
	s.renew(job, "Step", fields{"Name": "pack", "Error": "outage", "Technical": true})
	s.act("ReturnMessage", job, fields{
		"Dead": true, "Error": "outage", "FailedStep": "pack", "RollBack": true, "Technical": true,
	})
}

// ship commits a leased order and finishes it.
func (s *sagaStock) ship(job sagaJob) {
	s.t.Helper()
	s.renew(job, "Try", fields{"Name": "ship", "Commit": true})
	s.renew(job, "Step", fields{"Name": "ship", "Value": "shipped"})
	s.act("DeleteMessage", job, fields{})
}

// storeOrders leaves a waiting order, a dead one that keeps its key, and a corrected one that waits
// for the compensation of the order that it replaces.
func (s *level6Stock) storeOrders() {
	s.create("undo", client.QueueSettings{VisibilityTimeout: hour})
	s.createWith("orders", fields{"edition": 2, "workflow": true, "keep_finished": hour}) // as a library of 0.8 can
	s.orders.awaitDecision(s.orders.chargeOrder("waiting"))
	s.orders.failPacking(s.orders.chargeOrder("outage"))
	s.orders.awaitDecision(s.orders.chargeOrder("withdrawn"))
	s.orders.stop("withdrawn")
	s.send("orders", client.Message{Body: "corrected", Key: "withdrawn", IfExists: client.IfExistsIgnore})
}

func (s *level6Stock) useOrders() {
	s.receiveNothing("orders", "the corrected order waits for a refund")
	again := client.Message{Body: "again", Key: "outage", IfExists: client.IfExistsIgnore}
	equal(s.t, "a dead order keeps its key", s.send("orders", again).Duplicate, true)

	refund := s.receive("undo", "refund withdrawn")[0]
	if undone := refund.Compensates; undone == nil || undone.Value == nil {
		s.t.Fatalf("the refund does not know its charge: %+v", undone)
	}
	equal(s.t, "step, value and reason of a compensation",
		[]string{refund.Compensates.Step, *refund.Compensates.Value, refund.Compensates.Reason},
		[]string{"charge", "paid", "customer"})
	must(s.t, s.api.Delete(s.t.Context(), s.n("undo"), refund.ReceiptHandle))
	s.waitReady("orders", 1)
	s.orders.act("DeleteMessage", s.orders.lease("corrected"), fields{})

	s.orders.signal("waiting", "approve")
	s.orders.ship(s.orders.lease("waiting",
		"compensation charge: refund waiting", firstRecord, "signal approve: 1"))
	s.returnJob("orders", client.ByKey("outage"), client.ReturnOptions{})
	s.orders.ship(s.orders.lease("outage",
		"compensation charge: refund outage", firstRecord, "void step pack: error outage"))
	equal(s.t, "unfinished orders", s.details("orders").MessageCount, 0)
}

// useOldOrders ships one order. The other one meets an outage, and follows today's rules.
func (s *level6Stock) useOldOrders() {
	approve := func(key string) sagaJob {
		s.oldOrders.signal(key, "approve")
		return s.oldOrders.lease(key, "compensation charge: refund "+key, firstRecord, "signal approve: 1")
	}
	s.oldOrders.ship(approve("lucky"))
	s.oldOrders.failPacking(approve("unlucky"))
	s.receiveNothing("undo", "an outage is no reason for a refund")
	equal(s.t, "dead orders", s.details("old-orders").Dead, 1)
}

// storeGroupLimiter leaves a limiter with a group at its limit and a paused group, for which
// another member has jobs.
func (s *level6Stock) storeGroupLimiter() {
	get(s.api.CreateQueue(s.t.Context(), s.n("accounts"),
		client.QueueSettings{Limiter: true, MaxLeasedPerGroup: 1}))(s.t)
	for _, member := range []string{"imports", "exports"} {
		s.create(member, client.QueueSettings{VisibilityTimeout: hour, LimitedBy: s.n("accounts")})
	}
	imports := &sagaStock{s.stock, "imports"}
	s.ids["busy import"] = s.send("imports", client.Message{Body: "busy import", Group: "busy"}).MessageID
	imports.lease("busy import")
	s.send("imports", client.Message{Body: "paused import", Group: "paused"})
	job := imports.lease("paused import")
	imports.renew(job, "Pause", fields{"Scope": "group", "Seconds": hour})
	imports.act("DeleteMessage", job, fields{})

	s.send("exports", client.Message{Body: "busy export", Group: "busy"})
	s.send("exports", client.Message{Body: "paused export", Group: "paused"})
	s.receiveNothing("exports", "both groups wait for the limiter")
}

func (s *level6Stock) useGroupLimiter() {
	s.receiveNothing("exports", "both groups wait for the limiter")
	s.send("exports", client.Message{Body: "free export", Group: "free"})
	s.receive("exports", "free export")
	s.returnJob("imports", client.ByID(s.ids["busy import"]), client.ReturnOptions{Dead: true})
	s.receiveSoon("exports", "busy export")
	s.receiveNothing("exports", "a job has paused the group")
	s.resume("accounts")
	s.receiveSoon("exports", "paused export")
}

// storeRateLimiter uses two of the three deliveries that two queues share.
func (s *level6Stock) storeRateLimiter() {
	get(s.api.CreateQueue(s.t.Context(), s.n("provider"),
		client.QueueSettings{Limiter: true, RatePeriod: 24 * hour, MaxPerPeriod: 3}))(s.t)
	for _, member := range []string{"mails", "texts"} {
		s.create(member, client.QueueSettings{VisibilityTimeout: hour, LimitedBy: s.n("provider")})
		s.send(member, client.Message{Body: "first"})
		s.receive(member, "first")
	}
}

func (s *level6Stock) useRateLimiter() {
	s.send("mails", client.Message{Body: "second"})
	s.receive("mails", "second")
	s.send("texts", client.Message{Body: "second"})
	s.receiveNothing("texts", "the limiter has reached its rate")
}

// storeRepairs leaves a job whose body was corrected, and the rerun of a finished job.
func (s *level6Stock) storeRepairs() {
	repaired := &sagaStock{s.stock, "repaired"}
	s.create(repaired.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.ids["report"] = s.send(repaired.queue, client.Message{Body: "report"}).MessageID
	repaired.act("DeleteMessage", repaired.lease("report"), fields{})
	s.ids["typo"] = s.send(repaired.queue, client.Message{Body: "tpyo"}).MessageID
	repaired.act("ReturnMessage", repaired.lease("tpyo"), fields{"Dead": true, "Error": "invalid"})
	repaired.post(fields{"Action": "ReturnMessage", "MessageId": s.ids["typo"], "MessageBody": "typo", "DelaySeconds": hour})
	s.ids["rerun"] = get(s.api.Rerun(s.t.Context(), s.n(repaired.queue), client.ByID(s.ids["report"])))(s.t)
}

func (s *level6Stock) useRepairs() {
	equal(s.t, "ID of a rerun", s.receive("repaired", "report")[0].MessageID, s.ids["rerun"])
	s.returnJob("repaired", client.ByID(s.ids["typo"]), client.ReturnOptions{})
	equal(s.t, "ID of a corrected job", s.receive("repaired", "typo")[0].MessageID, s.ids["typo"])
}
