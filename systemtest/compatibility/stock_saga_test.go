//go:build system

package compatibility

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/fastqueue/fastqueue/client"
)

// sagaStock has workflows that are stopped, have restarted, or have got sends as signals. They are
// in one queue, and the first body of each workflow is also its key. Only the workers of
// the libraries know the fields for these features, so the stock uses the HTTP API.
type sagaStock struct {
	*stock
	queue string
}

const sagaQueue = "sagas"

type fields = map[string]any

type stepTry struct {
	Name      string
	Count     int
	Cancelled bool
}

// sagaJob is a delivery.
type sagaJob struct {
	Body, ReceiptHandle string
	Steps               []client.StepEntry
	Tries               []stepTry
}

func newSagaStock(base *stock) *sagaStock {
	s := &sagaStock{base, sagaQueue}
	s.create(s.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.storeStops()
	s.storeRestart()
	s.storeCart()
	return s
}

func (s *sagaStock) finishAll() {
	s.finishStops()
	s.finishRestart()
	s.finishCart()
	equal(s.t, "unfinished sagas", s.details(s.queue).MessageCount, 0)
}

// stopRecord describes the record of a stop that has ended the wait of awaitDecision.
const stopRecord = "stop approve: customer"

// storeStops leaves a job at each stage of a stop.
func (s *sagaStock) storeStops() {
	s.awaitDecision(s.begin("stoppable"))

	s.begin("pending")
	s.stop("pending")

	s.awaitDecision(s.begin("refunding"))
	s.stop("refunding")
	job := s.lease("refunding", firstRecord, stopRecord)
	s.act("ChangeMessageVisibility", job, fields{"VisibilityTimeout": hour, "Try": fields{"Name": "refund", "Count": 1}})
	s.awaitDecision(job)

	s.awaitDecision(s.begin("stopped"))
	s.stop("stopped")
	s.act("ReturnMessage", s.lease("stopped", firstRecord, stopRecord), fields{"Stopped": true})
}

func (s *sagaStock) finishStops() {
	s.stop("stoppable")
	s.act("ReturnMessage", s.lease("stoppable", firstRecord, stopRecord), fields{"Stopped": true})

	s.returnJob(s.queue, client.ByKey("pending"), client.ReturnOptions{})
	s.awaitDecision(s.lease("pending", firstRecord))
	s.act("ReturnMessage", s.lease("pending", firstRecord, stopRecord), fields{"Stopped": true})

	s.stop("refunding") // a second stop changes nothing
	s.signal("refunding", "reject")
	job := s.lease("refunding", firstRecord, stopRecord, "signal reject: 1")
	equal(s.t, "tries of a refund", job.Tries, []stepTry{{Name: "refund", Count: 1}})
	s.act("ReturnMessage", job, fields{"Stopped": true})

	for _, key := range []string{"stoppable", "pending", "refunding", "stopped"} {
		state := s.peek(s.queue, client.ByKey(key).OrEnded()).State
		equal(s.t, "state of the saga "+key, state, client.Cancelled)
		again := s.send(s.queue, client.Message{Body: "again", Key: key, IfExists: client.IfExistsOnce})
		equal(s.t, "the stopped saga "+key+" keeps its key", again.Duplicate, true)
	}
}

// storeRestart leaves a waiting job that has taken an unread signal through a restart.
func (s *sagaStock) storeRestart() {
	job := s.begin("import")
	s.signal("import", "hurry")
	s.act("ReturnMessage", job, fields{"Restart": fields{"MessageBody": "page 2"}})
	s.awaitDecision(s.lease("page 2", "signal hurry: 1"))
}

func (s *sagaStock) finishRestart() {
	s.signal("import", "approve")
	job := s.lease("page 2", "signal hurry: 1", "signal approve: 1")
	s.act("ReturnMessage", job, fields{"Restart": fields{"MessageBody": "page 3"}})
	equal(s.t, "restarts", s.peek(s.queue, client.ByKey("import")).Restarts, 2)
	s.act("DeleteMessage", s.lease("page 3"), fields{})
}

// storeCart leaves a waiting job with two sends that have become signals.
func (s *sagaStock) storeCart() {
	s.addToCart("cart")
	s.awaitDecision(s.lease("cart"))
	s.addToCart("lamp")
	s.addToCart("chair")
}

// finishCart reads only the first send. The other sends must reach a successor.
func (s *sagaStock) finishCart() {
	s.addToCart("desk")
	s.signal("cart", "approve")
	job := s.lease("cart",
		"signal message: lamp", "signal message: chair", "signal message: desk", "signal approve: 1")
	s.act("DeleteMessage", job, fields{"UnreadSignals": []int{2, 3}})
	s.act("DeleteMessage", s.lease("chair", "signal message: desk"), fields{"UnreadSignals": []int{}})
}

func (s *sagaStock) addToCart(item string) {
	s.t.Helper()
	s.send(s.queue, client.Message{Body: item, Key: "cart", IfExists: client.IfExistsSignal})
}

// begin sends a workflow, receives it and saves its first step.
func (s *sagaStock) begin(key string) sagaJob {
	s.t.Helper()
	s.send(s.queue, client.Message{Body: key, Key: key, IfExists: client.IfExistsOnce})
	job := s.lease(key)
	step := fields{"Name": "charge", "Value": "paid"}
	s.act("ChangeMessageVisibility", job, fields{"VisibilityTimeout": hour, "Step": step})
	return job
}

// awaitDecision lets a job wait for the signal "approve", the signal "reject" or a stop.
func (s *sagaStock) awaitDecision(job sagaJob) {
	s.t.Helper()
	s.act("ReturnMessage", job, fields{"Wait": fields{
		"Kind": "signal", "Name": "approve", "OtherNames": []string{"reject"}, "Stoppable": true,
	}})
}

func (s *sagaStock) stop(key string) {
	s.t.Helper()
	get(s.api.Stop(s.t.Context(), s.n(s.queue), client.ByKey(key), "customer"))(s.t)
}

func (s *sagaStock) signal(key, name string) {
	s.t.Helper()
	get(s.api.Signal(s.t.Context(), s.n(s.queue), client.ByKey(key), name, "1"))(s.t)
}

// lease receives the only ready job, which must have the given body and step records.
func (s *sagaStock) lease(body string, records ...string) sagaJob {
	s.t.Helper()
	text := s.post(fields{"Action": "ReceiveMessage", "History": true, "MaxNumberOfMessages": 10})
	var response struct{ Messages []sagaJob }
	must(s.t, json.Unmarshal([]byte(text), &response))
	if len(response.Messages) != 1 || response.Messages[0].Body != body {
		s.t.Fatalf("received %s from %s, want %q", text, s.n(s.queue), body)
	}
	job := response.Messages[0]
	equal(s.t, "step records of the saga "+body, describeSteps(job.Steps), records)
	return job
}

func (s *sagaStock) act(action string, job sagaJob, request fields) {
	s.t.Helper()
	request["Action"], request["ReceiptHandle"] = action, job.ReceiptHandle
	s.post(request)
}

func (s *sagaStock) post(request fields) string {
	s.t.Helper()
	url := s.c.Nodes[0].URL() + "/v1/queue/" + s.n(s.queue)
	body := get(json.Marshal(request))(s.t)
	return s.c.retry(string(body), func() *http.Request {
		r := get(http.NewRequestWithContext(s.t.Context(), http.MethodPost, url, bytes.NewReader(body)))(s.t)
		r.Header.Set("Authorization", "Bearer "+s.c.Token())
		r.Header.Set("FastQueue-Features", "tries")
		switch s.queue {
		case rollbackQueue:
			r.Header.Set("FastQueue-Features", "tries, rollbacks")
		case "orders", "old-orders":
			r.Header.Set("FastQueue-Features", "tries, rollbacks, editions")
		case "replays", "payments", "ledger":
			r.Header.Set("FastQueue-Features", "tries, rollbacks, editions, level")
		}
		return r
	})
}
