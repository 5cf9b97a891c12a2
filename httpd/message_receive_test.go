package httpd

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// The deadline includes the wait of the long poll.
func TestDeadlineOfLongPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAPI(t)
		a.must("POST", "/v1/queues", `{"name":"q","wait_time":7}`)
		for body, want := range map[string]time.Duration{
			`{"Action":"ReceiveMessage"}`:                        7 * time.Second,
			`{"Action":"ReceiveMessage","WaitTimeSeconds":0}`:    0,
			`{"Action":"ReceiveMessage","WaitTimeSeconds":20}`:   20 * time.Second,
			`{"Action":"ReceiveMessage","WaitTimeSeconds":null}`: 7 * time.Second,
		} {
			a.node.onReceive = func(ctx context.Context, wait time.Duration) {
				deadline, ok := ctx.Deadline()
				if left := time.Until(deadline); !ok || wait != want || left != want+wire.RequestTime {
					t.Errorf("%s: wait %v, time left %v", body, wait, left)
				}
			}
			a.must("POST", "/v1/queue/q", body)
		}
	})
}

func TestReceivePassesItsSettings(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`)
	c := a.node.commands[1].GetReceiveMessage()
	if c.Max != 1 || c.VisibilityTimeoutS != nil || c.Queue != "q" {
		t.Errorf("defaults: %v", c)
	}
	a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":10,"VisibilityTimeout":0}`)
	if c = a.node.commands[2].GetReceiveMessage(); c.Max != 10 || c.VisibilityTimeoutS == nil || *c.VisibilityTimeoutS != 0 {
		t.Errorf("given: %v", c)
	}
	if p := a.node.commands[2].GetPrincipal(); p.GetName() != testUser || p.GetUser() != 1 || p.GetVersion() != 1 {
		t.Errorf("principal: %v", p)
	}
}

// The client disconnects while the node gets its messages.
func TestMessagesOfLostClientsAreReturned(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	a.must("POST", "/v1/queue/q", testSend)
	ctx, cancel := context.WithCancel(t.Context())
	a.node.onReceive = func(context.Context, time.Duration) { cancel() }
	r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(`{"Action":"ReceiveMessage","MaxNumberOfMessages":2}`))
	r.Header.Set("Authorization", "Bearer "+a.token)
	a.expectError(a.send(r.WithContext(ctx)), 503, cluster.CodeTimeout)
	released := a.node.commands[len(a.node.commands)-1].GetReturnMessage().GetReturns()
	if len(released) != 2 || released[0].Receipt.Number != 1 || released[1].Receipt.Delivery != 1 || released[0].Receipt.Queue != a.node.queues["q"].id {
		t.Errorf("released %v", released)
	}
}

func TestDamagedContentIsAnInternalError(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	a.node.queues["q"].messages[0].content = []byte{0xff}
	r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`), 500, auth.CodeInternal)
	if r.text("outcome") != "unknown" {
		t.Errorf("outcome of a receive that took a message: %s", r.body)
	}
}

// brokenWriter is a client that has disconnected before the response.
type brokenWriter struct{ discard }

func (w *brokenWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// bufferedWriter is the same client after a response that fits into the buffer of net/http.
type bufferedWriter struct{ discard }

func (w *bufferedWriter) FlushError() error { return io.ErrClosedPipe }

// The messages must not stay leased until their visibility timeout.
func TestUndeliveredMessagesAreReturned(t *testing.T) {
	t.Run("write", func(t *testing.T) { checkUndelivered(t, &brokenWriter{discard{header: http.Header{}}}) })
	t.Run("flush", func(t *testing.T) { checkUndelivered(t, &bufferedWriter{discard{header: http.Header{}}}) })
}

func checkUndelivered(t *testing.T, w http.ResponseWriter) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(`{"Action":"ReceiveMessage"}`))
	r.Header.Set("Authorization", "Bearer "+a.token)
	a.server.Handler().ServeHTTP(w, r)
	if got := testutil.ToFloat64(a.server.metrics.Undelivered); got != 1 {
		t.Errorf("%v undelivered messages", got)
	}
	handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
}
