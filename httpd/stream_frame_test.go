package httpd

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/streamtest"
)

// documentedFrames sends the frames of clients, and expects those of the node.
func (r *rig) documentedFrames() {
	r.must("POST", "/v1/queues", `{"name":"orders"}`)
	earlier := r.must("POST", "/v1/queue/"+r.queue, `{"Action":"SendMessage","MessageBody":"earlier"}`)
	number, _ := jobid.Parse(earlier.fields["MessageId"].(string))
	p := r.dial()
	began := p.time
	for _, text := range streamtest.FramesOfTheDocument(r.t, "..") {
		text = strings.ReplaceAll(text, jobid.Format(1), jobid.Format(number+1))
		var shown map[string]any
		noError(r.t, json.Unmarshal([]byte(text), &shown))
		results, _ := shown["Results"].([]any)
		if results == nil && shown["Messages"] == nil {
			if len(p.jobs) > 0 {
				text = strings.ReplaceAll(text, "...", p.jobs[0].ReceiptHandle)
			}
			p.send("%s", regexp.MustCompile(`1798\d{9}`).ReplaceAllString(text, fmt.Sprint(began)))
			continue
		}
		clear(p.results)
		var got map[string]any
		var gotResults []any
		for got == nil || len(gotResults) < len(results) {
			noError(r.t, p.read())
			got = nil
			noError(r.t, json.Unmarshal(p.last, &got))
			more, _ := got["Results"].([]any)
			gotResults = append(gotResults, more...)
		}
		if got["Results"], got["Time"] = gotResults, shown["Time"]; !includes(got, shown) {
			r.t.Errorf("the document shows %s, but the node sends %v", text, got)
		}
	}
	p.roundTrip()
}

// includes reports whether a JSON value has all that an example shows. Lists can have any order, and "..." is any text.
func includes(value, example any) bool {
	switch example := example.(type) {
	case map[string]any:
		object, ok := value.(map[string]any)
		for name, field := range example {
			ok = ok && includes(object[name], field)
		}
		return ok
	case []any:
		list, _ := value.([]any)
		found := 0
		for _, wanted := range example {
			for _, element := range list {
				if includes(element, wanted) {
					found++
				}
			}
		}
		return found == len(example) && found == len(list)
	}
	_, isText := value.(string)
	return value == example || isText && example == "..."
}

func (r *rig) invalidFrames() {
	other := r.dial()
	for _, test := range append(streamtest.BadFrames[:len(streamtest.BadFrames):len(streamtest.BadFrames)], [][2]string{
		{`{"Heartbeat":[` + numbers(1, 1000, `{"Number":#}`) + `],"Unsubscribe":[{"Number":1}]}`, "invalid: A frame must have at most 1000 operations"},
		{`{"Heartbeat":[{"Number":1,` + numbers(1, 39_999, `"#":0`) + `}]}`, "invalid: A frame must have at most 40000 fields"},
		{`{"Heartbeat":[` + strings.Repeat("[", 100_000), "invalid_json: "},
	}...) {
		p := r.dial()
		p.send("%s", test[0])
		if p.expectClose(4400, test[1]); len(p.results) > 0 {
			r.t.Errorf("%s has results: %v", decode.Clip(test[0]), p.results)
		}
	}
	p := r.dial()
	noError(r.t, p.ws.Write(r.t.Context(), websocket.MessageBinary, []byte("{}")))
	p.expectClose(4400, "invalid: A frame must be text")

	p = r.dial()
	p.send("{}%s", strings.Repeat(" ", 8<<20-2))
	p.roundTrip()
	p.send("{}%s", strings.Repeat(" ", 8<<20-1))
	p.expectClose(4413, "body_too_large: ")
	other.roundTrip()
	r.expectMessages(0)
}

func (r *rig) invalidOperations() {
	p := r.dial()
	for i, test := range streamtest.BadOperations {
		p.send(`{$T,%q:[{"Number":%d,%s}]}`, test[0], 10+i, test[1])
		if e := p.result(10 + i).Error; e.Code != test[2] || e.Outcome != "not_applied" || e.Status < 400 || !strings.Contains(e.Detail, test[3]) {
			r.t.Errorf("%s %s: %+v", test[0], decode.Clip(test[1]), e)
		}
	}
	p.send(`{"SendMessage":[{"Number":1,$Q,"MessageBody":"no time"}]}`)
	p.expect(1, "invalid")
	p.send(`{$T,"SendMessage":[{"Number":2,$Q,"MessageBody":%q},{"Number":3,$Q,"MessageBody":"x"}]}`, strings.Repeat("x", 1<<20+1))
	p.expect(2, errcode.MessageTooLong)
	p.expect(3, "")
	r.expectMessages(1)
}

// A node makes only 100 lookups a second at the leader, and all clients share them.
func (r *rig) forgedHandles() {
	p, before := r.dial(), r.node.reads.Load()
	p.send(`{$T,"DeleteMessage":[%s],"SendMessage":[{"Number":21,$Q,"MessageBody":"x"}]}`, numbers(1, 20, `{"Number":#,$Q,"ReceiptHandle":"forged#"}`))
	for i := range 20 {
		if e := p.result(1 + i).Error; e.Status/100 != 4 || e.Outcome != "not_applied" {
			r.t.Errorf("a forged handle: %+v", e)
		}
	}
	if p.expect(21, ""); r.node.reads.Load() != before+1 {
		r.t.Errorf("%d lookups for one frame", r.node.reads.Load()-before)
	}
}

func (r *rig) repeats() {
	session := rand.Text()
	first, p := r.dialAs(r.token, session), r.dialAs(r.token, session)
	sentAt := first.time
	first.sendMessages(1, 1)
	p.send(`{$T,"LowestOpen":1,"SendMessage":[{"Number":1,$Q,"MessageBody":"x","Repeat":%d}]}`, sentAt)
	if a, b := first.expect(1, ""), p.expect(1, ""); a.MessageID != b.MessageID {
		r.t.Errorf("%+v, but %+v", a, b)
	}
	p.send(`{$T,"LowestOpen":2,"SendMessage":[{"Number":2,$Q,"MessageBody":"x","Repeat":%d}]}`, sentAt-(11*time.Minute).Milliseconds())
	if e := p.expect(2, "session_expired").Error; e.Outcome != "unknown" {
		r.t.Errorf("a late repeat: %+v", e)
	}
	p.send(`{$T,"LowestOpen":3,"SendMessage":[%s]}`, numbers(3+16_383, 2, `{"Number":#,$Q,"MessageBody":"x"}`))
	p.expect(3+16_383, "")
	p.expect(3+16_384, "limit_reached")
	p.sendMessages(1, 1)
	p.expect(1, "invalid")
	r.expectMessages(2)

	r.must("POST", "/v1/queues", `{"name":"ordered.fifo","fifo":true}`)
	p.send(`{$T,"SendMessage":[{"Number":5,%s"5"},{"Number":4,%[1]s"4"}]}`, `"QueueName":"ordered.fifo","MessageBody":"x","MessageGroupId":"g","MessageDeduplicationId":`)
	p.expect(5, "")
	p.expect(4, "out_of_order")
}

func (r *rig) fullQueue() {
	r.must("POST", "/v1/queues", `{"name":"tiny","max_length":1}`)
	p := r.dial()
	p.send(`{$T,"SendMessage":[%s,{"Number":3,$Q,"MessageBody":"x"}]}`, numbers(1, 2, `{"Number":#,"QueueName":"tiny","MessageBody":"x"}`))
	p.expect(1, "")
	p.expect(2, "queue_full")
	p.expect(3, "")
}

func (r *rig) openOperations() {
	p, other, resume := r.dial(), r.dial(), r.slowDown()
	for i := range 5 {
		p.sendMessages(1+1000*i, 1000)
	}
	r.until("four frames", func() bool { return r.node.merged.Load() >= 4000 })
	for range 20 {
		other.roundTrip()
	}
	if n := r.node.merged.Load(); n != 4000 {
		r.t.Errorf("%d open operations", n)
	}
	resume()
	p.result(5000)
}

func (r *rig) memoryForFrames() {
	r.serve(Config{Limits: Limits{BodyBytes: 1 << 20}})
	key, _ := r.newKey()
	p, other, resume := r.dial(), r.dialAs(key, rand.Text()), r.slowDown()
	for i := range 7 {
		p.send(`{$T,"SendMessage":[{"Number":%d,$Q,"MessageBody":%q}]}`, 1+i, strings.Repeat("x", 120<<10))
	}
	r.until("the end of the stream", func() bool { return r.isRunning("close(") })
	other.roundTrip()
	resume()
	p.expectClose(4503, "overloaded: ")
	r.expectMessages(len(p.results))
}

// A heartbeat that waits for the leader has a goroutine.
func (r *rig) memoryForHeartbeats() {
	r.serve(Config{Limits: Limits{BodyBytes: 1 << 20}})
	key, _ := r.newKey()
	p := r.dialAs(key, rand.Text())
	r.slowDown()
	p.send(`{"Heartbeat":[%s]}`, numbers(1, 200, `{"Number":#,"QueueName":"forbidden"}`))
	p.expect(200, "overloaded")
}

// Errors are twenty times as large as the operations that cause them.
func (r *rig) unreadResults() {
	r.serve(Config{Limits: Limits{Response: time.Hour, ResponseBytes: 256 << 10}})
	p, other := r.dial(), r.dial()
	for frame := `{"Unknown":[` + numbers(1, 1000, `{"Number":#}`) + `]}`; p.write(frame) == nil; {
	}
	r.until("the end of the stream", func() bool { return r.openStreams() == 1 })
	other.roundTrip()
}

func (r *rig) countedOperations() {
	p, m := r.dial(), r.server.metrics
	p.sendMessages(1, 3)
	p.expect(3, "")
	p.send(`{"Subscribe":[{"Number":4,$Q,"VisibilityTimeout":30,"Slots":2}]}`)
	p.expectJobs(2)
	p.send(`{$T,"DeleteMessage":[{"Number":5,$Q,"ReceiptHandle":%q}],"ReturnMessage":[{"Number":6,$Q,"ReceiptHandle":%q,"Error":"e"}],"Unknown":[{"Number":7}]}`,
		p.jobs[0].ReceiptHandle, p.jobs[1].ReceiptHandle)
	p.expect(6, "")
	p.expect(7, "invalid")
	r.until("received jobs", func() bool { return testutil.ToFloat64(m.Received) == 2 })
	page := r.must("GET", "/metrics", "").body
	for _, line := range []string{"streams 1", "subscriptions 1", "stream_operations_total 8", `stream_errors_total{code="400"} 1`} {
		if !strings.Contains(page+"\n", "\nfastqueue_"+line+"\n") {
			r.t.Errorf("no metric %s", line)
		}
	}
	if got := fmt.Sprint(testutil.ToFloat64(m.Sent), testutil.ToFloat64(m.Deleted), testutil.ToFloat64(m.Failed)); got != "3 1 1" {
		r.t.Errorf("sent, deleted and failed: %s", got)
	}
}
