package httpd

import (
	"crypto/rand"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
)

func TestCallersByName(t *testing.T) {
	runOnRealNode(t, []rigTest{
		{"requests", (*rig).callerOfRequests},
		{"streams", (*rig).callerOfStreams},
		{"sqs", (*rig).callerOfSQS},
	})
}

// expectCaller waits for the requests, bytes, rejections and open polls of a caller in the metrics.
func (r *rig) expectCaller(name string, want ...int) {
	r.t.Helper()
	for i, metric := range []string{"requests_total", "received_bytes_total", "rejections_total", "open_polls"} {
		line := fmt.Sprintf("fastqueue_caller_%s{caller=%q} %d\n", metric, name, want[i])
		r.until(line, func() bool { return strings.Contains(r.must("GET", "/metrics", "").body, line) })
	}
}

func (r *rig) callerOfRequests() {
	const batch = `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b","MessageBody":"x"}]}`
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_length":3}`)
	key, path := r.newKey()
	var log strings.Builder
	setLogger(r.server, hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug}))
	r.as(key, func() {
		r.act(batch)
		r.act(batch) // its second message does not fit
		r.expectError(r.do("GET", "/v1/cluster/callers", ""), 403, "forbidden")
	})
	r.as("invalid", func() { r.do("POST", "/v1/queue/q", batch) })
	r.expectCaller("requests", 3, 2*len(batch), 2, 0)
	r.expectCaller("_unknown", 1, len(batch), 1, 0)
	want := fmt.Sprintf(`{"name":"requests","api_key_id":%q,"requests":3,"received_bytes":%d,"rejections":2,"open_polls":0}`,
		strings.TrimPrefix(path, "/v1/auth/api-keys/"), 2*len(batch))
	r.wantIn("GET", "/v1/cluster/callers", "", 200, want)
	if !strings.Contains(log.String(), "caller=requests error=") {
		r.t.Errorf("the log does not name the caller:\n%s", &log)
	}
}

func (r *rig) callerOfStreams() {
	const frame = `{"Subscribe":[{"Number":1,"QueueName":"streams","VisibilityTimeout":30}],"Unknown":[{"Number":2}]}`
	key, _ := r.newKey()
	p := r.dialAs(key, rand.Text())
	p.send(frame)
	p.expect(2, "invalid")
	r.expectCaller("streams", 3, len(frame), 1, 1) // with the handshake
	for _, path := range []string{"/v1/workers", "/v1/queues/streams/workers"} {
		r.until("the caller in "+path, func() bool { return strings.Contains(r.must("GET", path, "").body, `"caller":"streams"`) })
		r.as(key, func() {
			if got := r.must("GET", path, "").body; strings.Contains(got, "caller") || !strings.Contains(got, "slots") {
				r.t.Errorf("a caller who is no admin sees %s", got)
			}
		})
	}
}

func (r *rig) callerOfSQS() {
	const send = "Action=SendMessageBatch&SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1.MessageBody=x"
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_length":1}`)
	r.must("POST", "/v1/auth/register", `{"username":"boto","password":"the password of the tests","can":["send sqs"]}`)
	setAuth(r.server, auth.New(auth.Config{UnsignedAs: "boto"}, r.node))
	for range 2 {
		in := httptest.NewRequest("POST", "http://localhost/000000000000/sqs", strings.NewReader(send))
		in.RemoteAddr = "127.0.0.1:1234"
		in.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.server.Handler().ServeHTTP(httptest.NewRecorder(), in)
	}
	r.expectMessages(1)
	r.expectCaller("boto", 2, 2*len(send), 1, 0)
}
