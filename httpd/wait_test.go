package httpd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/stream"
)

// TestNumberOfWaits is not parallel, because other tests stop all goroutines to list them, and it has 5,000.
func TestNumberOfWaits(t *testing.T) {
	runOnRealNode(t, []rigTest{{"number of waits", endingEarly((*rig).numberOfWaits)}})
}

// endingEarly fails a test in which a wait has used all its time. The response would be the same as after a wake-up.
func endingEarly(test func(*rig)) func(*rig) {
	return func(r *rig) {
		test(r)
		if n := r.node.overdue.Load(); n > 0 {
			r.t.Errorf("%d waits were not ended by their event", n)
		}
	}
}

// begin starts a request, and returns when the server has asked the node. response waits for its end.
func (r *rig) begin(ctx context.Context, method, path, body string) (response func() reply) {
	r.t.Helper()
	request := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+r.token)
	server, before, replies := &testAPI{t: r.t, server: r.server, undocumented: ctx != r.t.Context()}, r.node.reads.Load(), make(chan reply, 1)
	go func() { replies <- server.send(request) }()
	r.until("the read", func() bool { return r.node.reads.Load() > before || len(replies) > 0 })
	return func() reply { return <-replies }
}

// beginWait starts the longest wait for a job.
func (r *rig) beginWait(fields string, args ...any) func() reply {
	r.t.Helper()
	return r.begin(r.t.Context(), "POST", "/v1/queue/"+r.queue, `{"Action":"PeekMessage","WaitTimeSeconds":20,`+fmt.Sprintf(fields, args...)+`}`)
}

const (
	kept       = `,"KeepSeconds":600`
	streamWait = `{"Number":#,$Q,"WaitTimeSeconds":20,"MessageId":"%s"}`
)

// wait writes a frame with waits for one job, and returns when the node has read it.
func (p *peer) wait(first, count int, id string) {
	p.t.Helper()
	p.send(`{"PeekMessage":[%s]}`, numbers(first, count, fmt.Sprintf(streamWait, id)))
	p.roundTrip()
}

// expectJob waits for the result of a peek. fields are a part of its message.
func (p *peer) expectJob(number int, fields string) {
	p.t.Helper()
	var want any
	noError(p.t, json.Unmarshal([]byte("[{"+fields+"}]"), &want))
	if got := p.expect(number, "").Messages; !includes(got, want) {
		p.t.Errorf("peek %d: %.500v, want %.500s", number, got, fields)
	}
}

func (r *rig) numberOfWaits() {
	id, h := r.startJob(r.queue, kept)
	r.serve(Config{Limits: Limits{Connections: 8_000}})
	p := r.dial()
	for i := range 5 { // more than a stream can have open operations
		p.wait(1+i*stream.MaxFrameOperations, stream.MaxFrameOperations, id)
	}
	if len(p.results) > 0 {
		r.t.Errorf("%d waits have ended", len(p.results))
	}
	noError(r.t, p.ws.CloseNow())
	// Each of these waits ends with a read, and later reads must not time out behind them.
	r.until("the end of the waits", func() bool { return usersOf(r.server.polls.Quota) == 0 })
	r.until("a later read", func() bool {
		return r.action(r.queue, "PeekMessage", `"MessageId":%q`, id).text("code") == ""
	})

	r.serve(Config{Limits: Limits{Connections: 8}})
	p = r.dial()
	p.wait(1, 7, id)
	p.expect(7, cluster.CodeOverloaded)
	r.expectError(r.beginWait(`"MessageId":%q`, id)(), 503, cluster.CodeOverloaded)
	r.expectError(r.do("GET", "/v1/sets/s?wait=1", ""), 503, cluster.CodeOverloaded)
	r.finishJob(r.queue, h, "r")
	for i := range 6 {
		p.expectJob(1+i, `"Result":"r"`)
	}
}
