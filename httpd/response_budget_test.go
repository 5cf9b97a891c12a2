package httpd

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// receiveAgain receives messages without leasing them.
const receiveAgain = `{"Action":"ReceiveMessage","MaxNumberOfMessages":10,"VisibilityTimeout":0}`

// store adds a message to the queue without a request.
func (a *testAPI) store(body string) {
	a.t.Helper()
	content, err := proto.Marshal(&fsmpb.Content{Body: body})
	if err != nil {
		a.t.Fatal(err)
	}
	a.node.mu.Lock()
	defer a.node.mu.Unlock()
	a.node.queues["q"].send(&fsmpb.SendMessage{Messages: []*fsmpb.NewMessage{{Content: content}}})
}

func (a *testAPI) held() int64 {
	return usedOf(a.server.responses.Large) + usedOf(a.server.responses.Small)
}

// unread sends a receive and does not read the response.
func (a *testAPI) unread() net.Conn {
	a.t.Helper()
	conn := a.dial()
	if err := conn.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
		a.t.Fatal(err)
	}
	if _, err := io.WriteString(conn, "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer "+a.token+
		"\r\nContent-Length: "+strconv.Itoa(len(receiveAgain))+"\r\n\r\n"+receiveAgain); err != nil {
		a.t.Fatal(err)
	}
	return conn
}

// until waits for a condition.
func (a *testAPI) until(what string, condition func() bool) {
	a.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			a.t.Fatalf("never: %s", what)
		}
	}
}

// A receive waits for memory for a moment before it fails.
func TestResponsesWaitForMemory(t *testing.T) {
	a := listening(t, Limits{ResponseBytes: 32 << 20})
	a.store(strings.Repeat("\x01", limits.MaxMessageBytes))
	other := quota.HeldMemory{}
	if err := a.server.responses.Reserve(t.Context(), 1, &other, 20<<20); err != nil {
		t.Fatal(err)
	}
	status := make(chan string, 1)
	go func() { status <- a.overTheWire(receiveAgain) }()
	a.until("one waits", func() bool { return a.server.responses.Large.Waiting.Load() > 0 })
	other.Release()
	if got := <-status; got != "HTTP/1.1 200 OK" {
		t.Errorf("got %q", got)
	}
}

func TestSlowReadersAreDisconnected(t *testing.T) {
	a := listening(t, Limits{Response: 100 * time.Millisecond})
	a.store(strings.Repeat("\x01", limits.MaxMessageBytes))
	a.unread()
	a.until("the response has started", func() bool { return a.held() > 0 })
	a.until("nothing is held", func() bool { return a.held() == 0 })
	if got := testutil.ToFloat64(a.server.metrics.SlowClients); got != 1 {
		t.Errorf("%v slow clients", got)
	}
}

// The outcome is unknown, because the deletes were applied and the messages were returned.
func TestOutcomeOfReceivesWithoutMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newStateAPIWith(t, Config{Limits: Limits{ResponseBytes: 32 << 20}})
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		a.must("POST", "/v1/queue/q", testSend)
		first := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"`+strings.Repeat("x", 100<<10)+`"}`)
		other := quota.HeldMemory{}
		if err := a.server.responses.Reserve(t.Context(), 1, &other, 24<<20); err != nil {
			t.Fatal(err)
		}
		receive := `{"Action":"ReceiveMessage","DeleteReceiptHandles":["` + first + `"]}`
		if r := a.expectError(a.do("POST", "/v1/queue/q", receive), 503, cluster.CodeOverloaded); r.text("outcome") != apierror.OutcomeUnknown {
			t.Errorf("after a delete: %s", r.body)
		}
		if r := a.expectError(a.do("POST", "/v1/queue/q", receive), 503, cluster.CodeOverloaded); r.text("outcome") != apierror.OutcomeNotApplied {
			t.Errorf("with nothing deleted: %s", r.body)
		}
		other.Release()
		again := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","SystemAttributeNames":["ApproximateReceiveCount"]}`)
		if !strings.Contains(again.body, `"ApproximateReceiveCount":"1"`) {
			t.Errorf("a message that was given back: %s", decode.Clip(again.body[100<<10:]))
		}
	})
}

// Large lists need memory from the budget.
func TestListsReserveMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in virtual time
		a := newAPI(t)
		setResponses(a.server, quota.NewResponseBudget(1<<20))
		for i := range 2_000 {
			name := "queue-" + strconv.Itoa(i)
			a.node.queues[name] = &fakeQueue{info: &fsmpb.QueueInfo{Name: name, Settings: &fsmpb.QueueSettings{}}}
		}
		other := quota.HeldMemory{}
		if err := a.server.responses.Reserve(t.Context(), 1, &other, 1<<20); err != nil {
			t.Fatal(err)
		}
		a.expectError(a.do("GET", "/v1/queues", ""), 503, cluster.CodeOverloaded)
		a.must("GET", "/v1/queues?limit=10", "")
		a.must("GET", "/v1/queues?limit=300", "")
		other.Release()
		a.must("GET", "/v1/queues", "")
		if held := a.held(); held != 0 {
			t.Errorf("%d bytes are held by nobody", held)
		}
	})
}

// Requests for other long lists wait, and hold no memory in the meantime.
func TestOneLongListAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in virtual time
		a := newAPI(t)
		for i := range api.MaxPage + 1 {
			name := "queue-" + strconv.Itoa(i)
			a.node.queues[name] = &fakeQueue{info: &fsmpb.QueueInfo{Name: name, Settings: &fsmpb.QueueSettings{}}}
		}
		if r := a.must("GET", "/v1/queues", ""); len(r.fields["queues"].([]any)) != api.MaxPage+1 {
			t.Errorf("%d queues", len(r.fields["queues"].([]any)))
		}
		end, ok := a.server.longLists.Turn(t.Context(), 0)
		if !ok {
			t.Fatal("the first list has no turn")
		}
		a.expectError(a.do("GET", "/v1/queues", ""), 503, cluster.CodeOverloaded)
		a.must("GET", "/v1/queues?limit=1000", "")
		delete(a.node.queues, "queue-0")
		a.must("GET", "/v1/queues", "")
		end()
		a.node.err = errNoLeader
		a.expectError(a.do("GET", "/v1/queues", ""), 503, cluster.CodeNoLeader)
		if usedOf(a.server.longLists.Quota) != 0 {
			t.Error("the turn has not ended")
		}
	})
}

func TestLogOfRejectionsIsLimited(t *testing.T) {
	var log bytes.Buffer
	a := newStateAPIWith(t, Config{Logger: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info})})
	a.node.err = errNoLeader
	began := time.Now()
	for range 1_000 {
		a.do("GET", "/v1/queues", "")
	}
	if lines, most := bytes.Count(log.Bytes(), []byte("\n")), 2+int(time.Since(began).Seconds()); lines > most || lines == 0 {
		t.Errorf("%d lines, want at most %d", lines, most)
	}
}

// A receive returns at most 1 MiB, but always at least one message.
func TestReceivesAreLimitedToOneMiB(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, size := range []int{limits.MaxMessageBytes, 1, limits.MaxReceiveBytes / 2, limits.MaxReceiveBytes/2 - 100, 200} {
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"`+strings.Repeat("x", size)+`"}`)
	}
	var got []int
	for range 3 {
		r := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":10}`)
		got = append(got, len(r.fields["Messages"].([]any)))
	}
	if got[0] != 1 || got[1] != 3 || got[2] != 1 {
		t.Errorf("received %v messages, want [1 3 1]", got)
	}
}

// The reserved memory must be enough for any text.
func TestJSONSize(t *testing.T) {
	for _, text := range []string{"", "plain", "\x00\x01\x1f", "\n\t\"\\/", "<&>", "é€\U0001F600\u2028\u007f\u0085", strings.Repeat("\x02", 5_000), strings.Repeat(`"`, 70_000)} {
		quoted, err := jsontext.AppendQuote(nil, text)
		if err != nil {
			t.Fatal(err)
		}
		if got := quota.EscapedBytes([]byte(text)); got != int64(len(quoted)-2) {
			t.Errorf("%q: %d bytes, JSON has %d", decode.Clip(text), got, len(quoted)-2)
		}
		content, err := proto.Marshal(&fsmpb.Content{Body: text, Attributes: []*fsmpb.Attribute{
			{Name: "a", DataType: "String", Value: &fsmpb.Attribute_StringValue{StringValue: text}},
			{Name: "b", DataType: "Binary", Value: &fsmpb.Attribute_BinaryValue{BinaryValue: []byte(text)}}}})
		if err != nil {
			t.Fatal(err)
		}
		received := &fsmpb.ReceiveResult{Queue: 1 << 60}
		for i := range uint64(10) {
			received.Deliveries = append(received.Deliveries, &fsmpb.Delivery{Number: i << 60, Delivery: 1 << 30, Count: 1 << 30,
				FirstReceiveMs: 1 << 50, Source: strings.Repeat("q", limits.MaxQueueNameBytes), Message: &fsmpb.Message{
					Content: content, SentMs: 1 << 50, Priority: -9, Group: strings.Repeat(`"`, limits.MaxGroupBytes), Key: strings.Repeat(`\`, limits.MaxKeyBytes),
				}})
		}
		out, err := wire.ReceivedResponse([]byte("key"), received, []string{"All"})
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		most, memory := quota.JSONSize(received, nil)
		b.Grow(int(most))
		if err := json.MarshalWrite(&b, out); err != nil {
			t.Fatal(err)
		}
		if int64(b.Len()) > most || int64(b.Cap()) > memory+8<<10 { // the runtime rounds up
			t.Errorf("%q: expected %d bytes and %d of memory, got %d in %d", decode.Clip(text), most, memory, b.Len(), b.Cap())
		}
	}
}

// Terminals need the newline, and Content-Length must include it.
func TestJSONEndsWithANewline(t *testing.T) {
	a := newAPI(t)
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/v1/queues", `{"name":"q"}`}, {"GET", "/v1/queues", ""}, {"GET", "/nothing", ""}, {"POST", "/v1/queues", `{`},
		{"GET", "/openapi.json", ""}, {"GET", "/readyz", ""},
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(c.method, c.path, strings.NewReader(c.body))
		r.Header.Set("Authorization", "Bearer "+a.token)
		a.server.Handler().ServeHTTP(w, r)
		body := w.Body.Bytes()
		if !bytes.HasSuffix(body, []byte("}\n")) || w.Header().Get("Content-Length") != strconv.Itoa(len(body)) {
			t.Errorf("%s %s: Content-Length %q of %q", c.method, c.path, w.Header().Get("Content-Length"), body[max(0, len(body)-20):])
		}
	}
}
