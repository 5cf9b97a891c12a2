package httpd

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// shown returns all metrics by name and labels.
func (a *testAPI) shown() map[string]float64 {
	a.t.Helper()
	families, err := a.server.metrics.Registry.Gather()
	if err != nil {
		a.t.Fatal(err)
	}
	p, err := encodeMetrics(families, false)
	if err != nil {
		a.t.Fatal(err)
	}
	values := map[string]float64{}
	for line := range strings.Lines(string(p.body)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		at := strings.LastIndex(line, " ")
		var v float64
		if _, err := fmt.Sscan(line[at:], &v); err != nil {
			a.t.Fatalf("%s: %v", line, err)
		}
		values[strings.TrimPrefix(line[:at], "fastqueue_")] = v
	}
	return values
}

// moved checks how much do changes each metric whose name starts with family. Metrics that are not
// in want must not change.
func (a *testAPI) moved(family string, want map[string]float64, do func()) {
	a.t.Helper()
	before := a.shown()
	do()
	after := a.shown()
	for name, v := range after {
		if !strings.HasPrefix(name, family) || strings.Contains(name, "_bucket{") || strings.Contains(name, "_sum") {
			continue
		}
		if got := v - before[name]; got != want[name] {
			a.t.Errorf("%s moved by %v, want %v", name, got, want[name])
		}
	}
	for name := range want {
		if _, ok := after[name]; !ok {
			a.t.Errorf("there is no %s", name)
		}
	}
}

func TestMetricsOfRequests(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	requests := func(route, method string, code int) string {
		return fmt.Sprintf("http_requests_total{code=\"%d\",method=%q,route=%q}", code, method, route)
	}
	seconds := func(route string) string { return fmt.Sprintf("http_request_seconds_count{route=%q}", route) }
	a.moved("http_request", map[string]float64{
		requests("/v1/queues", "GET", 200):                    2,
		requests("/v1/queues", "HEAD", 200):                   1,
		requests("/v1/queues", "POST", 409):                   1,
		requests("/v1/queues/{name}", "DELETE", 404):          2,
		requests("none", "GET", 404):                          2,
		requests("none", "other", 404):                        2,
		requests("none", "other", 405):                        1,
		requests("/v1/queue/{name} SendMessage", "POST", 200): 2,
		requests("/v1/queue/{name} SendMessage", "POST", 400): 1,
		requests("/v1/queue/{name}", "POST", 400):             1,
		seconds("/v1/queues"):                                 4, seconds("/v1/queues/{name}"): 2, seconds("none"): 5,
		seconds("/v1/queue/{name} SendMessage"): 3, seconds("/v1/queue/{name}"): 1,
	}, func() {
		a.must("GET", "/v1/queues", "")
		a.must("GET", "/v1/queues", "")
		a.do("HEAD", "/v1/queues", "")
		a.do("POST", "/v1/queues", `{"name":"q"}`)
		for _, name := range []string{"a", "b"} {
			a.do("DELETE", "/v1/queues/"+name, "")
			a.do("GET", "/"+name, "")
			a.do("BREW"+name, "/"+name, "")
		}
		a.do("BREW", "/v1/queues", "")
		a.must("POST", "/v1/queue/q", testSend)
		a.must("POST", "/v1/queue/q", testSend)
		a.do("POST", "/v1/queue/q", `{"Action":"SendMessage"}`)
		a.do("POST", "/v1/queue/q", `{"Action":"Brew"}`)
	})
}

func TestMetricsOfConnections(t *testing.T) {
	a, status, release := waiting(t)
	for name, want := range map[string]float64{"http_connections": 1, "http_in_flight": 1} {
		if got := a.shown()[name]; got != want {
			t.Errorf("while one request waits %s is %v, want %v", name, got, want)
		}
	}
	release()
	<-status
	if err := a.server.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	deadline := time.Now().Add(20 * time.Second)
	for _, name := range []string{"http_connections", "http_in_flight"} {
		for a.shown()[name] != 0 { // a request ends after its response
			if time.Now().After(deadline) {
				t.Fatalf("after the end %s is %v", name, a.shown()[name])
			}
			runtime.Gosched()
		}
	}
}

func TestMetricsOfMessages(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_length":3,"visibility_timeout":30}`)
	a.moved("messages_", map[string]float64{"messages_sent_total": 3, "messages_duplicate_total": 1}, func() {
		a.must("POST", "/v1/queue/q", testSend)
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b","MessageBody":"y","MessageDeduplicationId":"k"},
			{"Id":"again","MessageBody":"y","MessageDeduplicationId":"k"},{"Id":"full","MessageBody":"z"}]}`)
		a.expectError(a.do("POST", "/v1/queue/q", testSend), 429, errcode.QueueFull)
	})
	a.node.advance(7 * time.Second)
	var first string
	a.moved("messages_", map[string]float64{"messages_received_total": 3}, func() {
		first = handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
		a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":10}`)
	})
	if v := a.shown(); v["time_in_queue_seconds_count"] != 3 || v["time_in_queue_seconds_sum"] != 21 {
		t.Errorf("%v messages waited %v seconds together, want 3 and 21", v["time_in_queue_seconds_count"], v["time_in_queue_seconds_sum"])
	}
	a.moved("receive_empty_total", map[string]float64{"receive_empty_total": 1}, func() {
		a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`)
	})
	a.moved("messages_", map[string]float64{"messages_deleted_total": 1}, func() {
		a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q}`, first))
		a.expectError(a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q}`, first)), 404, errcode.MessageNotFound)
	})
	a.node.advance(time.Minute)
	a.moved("time_in_queue_seconds", nil, func() {
		a.moved("messages_", map[string]float64{"messages_received_total": 2, "messages_redelivered_total": 2, "messages_deleted_total": 1}, func() {
			again := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
			a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReceiveMessage","DeleteReceiptHandles":[%q,"made up"]}`, again))
		})
	})
}

func attempts(by auth.Method, result string) string {
	return fmt.Sprintf("auth_attempts_total{method=%q,result=%q}", by, result)
}

func rejectedToken(reason string) string {
	return fmt.Sprintf("tokens_rejected_total{reason=%q}", reason)
}

func TestMetricsOfPasswordsAndRefreshTokens(t *testing.T) {
	a := register(t)
	var pair reply
	a.moved("auth_", map[string]float64{attempts(auth.ByPassword, "ok"): 1, attempts(auth.ByPassword, "failed"): 3}, func() {
		pair = a.login()
		a.do("POST", "/v1/auth/login", `{"username":"bob","password":"wrong horse"}`)
		a.do("POST", "/v1/auth/delete", `{"username":"nobody","password":"correct horse"}`)
		a.do("POST", "/v1/auth/change-password", `{"username":"bob","old_password":"wrong horse","new_password":"12345678"}`)
		a.do("POST", "/v1/auth/login", `{"username":"bob"}`) // has no password
	})
	refresh := func(token string) { a.do("POST", "/v1/auth/refresh", `{"refresh_token":"`+token+`"}`) }
	a.moved("tokens_", map[string]float64{rejectedToken("reused"): 1}, func() {
		refresh(pair.text("refresh_token"))
		a.node.advance(time.Hour)
		refresh(pair.text("refresh_token"))
	})
	a.moved("tokens_", map[string]float64{rejectedToken("refresh"): 1}, func() { refresh(pair.text("refresh_token")) })
}

func TestMetricsOfTokens(t *testing.T) {
	a := newStateAPI(t)
	good := a.token
	look := func(token string, status int) {
		t.Helper()
		a.token = token
		if r := a.do("GET", "/v1/queues", ""); r.status != status {
			t.Errorf("%.12s: %d %s, want %d", token, r.status, r.body, status)
		}
	}
	a.moved("auth_", map[string]float64{attempts(auth.ByToken, "ok"): 2, attempts(auth.ByToken, "failed"): 3}, func() {
		a.moved("tokens_", map[string]float64{rejectedToken("invalid"): 1, rejectedToken("revoked"): 1, rejectedToken("expired"): 1}, func() {
			look(good, 200)
			look("", 401) // no credential
			look("not.a.token", 401)
			look(a.tokenFor(&fsmpb.User{Id: 77, Name: "gone", Version: 1}), 401)
			a.token = good
			a.do("POST", "/v1/queues", `{"name":7}`) // the credential is valid
			a.node.advance(time.Hour)
			look(good, 401)
		})
	})
}

// oneSecret is a LocalSecret.
type oneSecret string

func (s oneSecret) Use(secret string) bool { return string(s) == secret }

func TestMetricsOfAPIKeysAndLocalSecrets(t *testing.T) {
	a := newStateAPI(t)
	setAuth(a.server, auth.New(auth.Config{LocalSecret: oneSecret("s3cret")}, a.server.node.(testNode)))
	key := a.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"k"}`).text("key")
	a.moved("auth_", map[string]float64{attempts(auth.ByAPIKey, "ok"): 1, attempts(auth.ByAPIKey, "failed"): 2}, func() {
		a.moved("tokens_", map[string]float64{rejectedToken("api_key"): 2}, func() {
			for _, text := range []string{key, "fqk_short", "fqk_" + strings.Repeat("A", 43)} {
				a.token = text
				a.do("GET", "/v1/queues", "")
			}
		})
	})
	a.moved("auth_", map[string]float64{attempts(auth.ByLocalSecret, "ok"): 1, attempts(auth.ByLocalSecret, "failed"): 2}, func() {
		for _, from := range []struct{ remote, secret string }{{"127.0.0.1:4", "s3cret"}, {"127.0.0.1:4", "wrong"}, {"192.0.2.7:4", "s3cret"}} {
			r := httptest.NewRequest("POST", "/v1/auth/reset-password", strings.NewReader(`{"username":"admin","new_password":"correct horse"}`))
			r.RemoteAddr, r.Host = from.remote, "localhost"
			r.Header.Set("Authorization", "Local "+from.secret)
			a.send(r)
		}
	})
}

func TestMetricsOfRejectedRequests(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, test := range []struct {
		reason string
		err    error
	}{
		{"overload", &errcode.Error{Code: cluster.CodeOverloaded}},
		{"disk_low", &errcode.Error{Code: cluster.CodeDiskLow}},
	} {
		a.node.err = test.err
		a.moved("http_rejected", map[string]float64{fmt.Sprintf("http_rejected_total{reason=%q}", test.reason): 1}, func() {
			a.do("POST", "/v1/queue/q", testSend)
		})
	}
	a.node.err = nil
	a.moved("http_rejected", map[string]float64{`http_rejected_total{reason="body_too_large"}`: 1}, func() {
		a.expectError(a.do("POST", "/v1/queue/q", strings.Repeat(" ", wire.MaxBodyBytes+1)), 413, apierror.CodeBodyTooLarge)
	})
	a.moved("http_rejected", map[string]float64{`http_rejected_total{reason="busy"}`: 1}, func() {
		a.server.countResponse(&api.Request{}, &errcode.Error{Code: auth.CodeBusy}, response{status: 429})
	})
	a.moved("http_rejected", nil, func() { a.do("POST", "/v1/queue/q", `{"Action":"Brew"}`) })
}

// A body that does not arrive in time is counted. A client that disconnects is not.
func TestMetricsOfSlowClients(t *testing.T) {
	a := listening(t, Limits{Read: time.Second})
	a.moved("http_rejected", map[string]float64{`http_rejected_total{reason="slow_client"}`: 1}, func() {
		conn, err := net.Dial("tcp", a.server.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 10\r\n\r\n{", a.token)
		buffer := make([]byte, 1)
		if _, err := conn.Read(buffer); err != nil { // until there is a response or the connection closes
			t.Logf("no response: %v", err)
		}
		if err := a.server.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestMetricsOfUnknownOutcomes(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.moved("unknown_outcome", map[string]float64{"unknown_outcome_total": 1}, func() {
		a.node.err = &errcode.Error{Code: cluster.CodeTimeout, Unknown: true}
		a.do("POST", "/v1/queue/q", testSend)
		a.do("GET", "/v1/queues", "") // reads have no outcome
		a.node.err = &errcode.Error{Code: cluster.CodeNoLeader}
		a.do("POST", "/v1/queue/q", testSend)
	})
}

func TestMetricNamesFollowTheRules(t *testing.T) {
	a := newAPI(t)
	a.must("GET", "/v1/queues", "")
	problems, err := testutil.GatherAndLint(a.server.metrics.Registry)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

// BenchmarkMetricsOfASend measures the metrics of one send.
func BenchmarkMetricsOfASend(b *testing.B) {
	s := serverFor(Config{}, newFakeNode(), routes)
	measure := s.metrics.OfRoute(messagePath, s.actionsOf(&route{path: messagePath}))
	r := &api.Request{Caller: auth.Caller{Method: auth.ByToken}, Action: "SendMessage"}
	a := response{status: http.StatusOK, value: wire.SentMessage{}}
	b.ReportAllocs()
	for b.Loop() {
		s.metrics.InFlight.Inc()
		s.metrics.Sent.Add(1)
		measure.Observe(http.MethodPost, r.Action, a.status, time.Millisecond)
		s.countResponse(r, nil, a)
		s.metrics.InFlight.Dec()
	}
}
