package httpd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// listening is newAPI with a listener and custom limits.
func listening(t *testing.T, limits Limits) *testAPI {
	t.Helper()
	a := newAPI(t)
	a.server = serverFor(Config{Addr: "127.0.0.1:0", Limits: limits}, a.node, routes)
	if err := a.server.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := a.server.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	return a
}

// dial opens a connection with a deadline.
func (a *testAPI) dial() net.Conn {
	a.t.Helper()
	conn, err := net.Dial("tcp", a.server.Addr().String())
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		a.t.Fatal(err)
	}
	return conn
}

// sendAll writes a whole request before it reads the response. It returns the status and the body.
func (a *testAPI) sendAll(header, body string) (status int, text string) {
	a.t.Helper()
	conn := a.dial()
	if _, err := io.WriteString(conn, header+"\r\n\r\n"+body); err != nil {
		a.t.Fatalf("the server broke off the request: %v", err)
	}
	return a.readResponse(conn)
}

func (a *testAPI) readResponse(conn net.Conn) (status int, text string) {
	a.t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		a.t.Fatalf("no response: %v", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		a.t.Fatalf("incomplete response: %v", err)
	}
	return response.StatusCode, string(body)
}

// A client that sends everything before it reads still gets the error.
func TestRejectedBodiesAreDiscarded(t *testing.T) {
	a := listening(t, Limits{})
	body := strings.Repeat(" ", wire.MaxBodyBytes+(4<<20))
	good := "Authorization: Bearer " + a.token
	for _, c := range []struct {
		name, header string
		status       int
		code         string
	}{
		{"too large", "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\n" + good, 413, apierror.CodeBodyTooLarge},
		{"no token", "POST /v1/queue/q HTTP/1.1\r\nHost: x", 401, errcode.Unauthenticated},
		{"compressed", "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\n" + good, 415, apierror.CodeUnsupportedEncoding},
		{"unknown path", "POST /nothing HTTP/1.1\r\nHost: x", 404, apierror.CodeNotFound},
		{"wrong method", "PUT /v1/queue/q HTTP/1.1\r\nHost: x", 405, apierror.CodeMethodNotAllowed},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, text := a.sendAll(c.header+fmt.Sprintf("\r\nContent-Length: %d", len(body)), body)
			if status != c.status || !strings.Contains(text, `"code":"`+c.code+`"`) {
				t.Errorf("with a length: %d %s", status, text)
			}
			chunked := fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body)
			status, text = a.sendAll(c.header+"\r\nTransfer-Encoding: chunked", chunked)
			if status != c.status || !strings.Contains(text, `"code":"`+c.code+`"`) {
				t.Errorf("in chunks: %d %s", status, text)
			}
		})
	}
}

// A client that waits for "100 Continue" gets the error before it sends the body.
func TestRejectionBeforeContinue(t *testing.T) {
	a := listening(t, Limits{})
	status, text := a.sendAll(fmt.Sprintf("POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nAuthorization: Bearer %s\r\nContent-Length: %d",
		a.token, wire.MaxBodyBytes+1), "")
	if status != 413 || !strings.Contains(text, apierror.CodeBodyTooLarge) {
		t.Errorf("got %d %s", status, text)
	}
}

// The node does not read a rejected body forever.
func TestEndlessBodiesAreCutOff(t *testing.T) {
	a := listening(t, Limits{})
	conn := a.dial()
	if _, err := io.WriteString(conn, "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	chunk := fmt.Sprintf("%x\r\n%s\r\n", 1<<20, strings.Repeat(" ", 1<<20))
	sent := 0
	for ; sent < 2*wire.MaxDiscardBytes; sent += 1 << 20 {
		if _, err := io.WriteString(conn, chunk); err != nil {
			return
		}
	}
	t.Errorf("the server has read %d bytes of a rejected request", sent)
}

// A body that exceeds the memory for all bodies is rejected until others are done.
func TestMemoryForBodiesIsLimited(t *testing.T) {
	a := listening(t, Limits{BodyBytes: 1 << 20})
	padded := func(size int) string { return testSend + strings.Repeat(" ", size) }
	full := a.expectError(a.do("POST", "/v1/queue/q", padded(1<<20)), 503, cluster.CodeOverloaded)
	if full.text("outcome") != apierror.OutcomeNotApplied || full.header.Get("Retry-After") == "" {
		t.Errorf("rejected: %v %s", full.header, full.body)
	}
	a.must("POST", "/v1/queue/q", padded(1<<19))

	entered, end, ended := make(chan struct{}), make(chan struct{}), make(chan string)
	a.node.onReceive = func(context.Context, time.Duration) {
		close(entered)
		<-end
	}
	go func() { ended <- a.overTheWire(`{"Action":"ReceiveMessage"}` + strings.Repeat(" ", 1<<19)) }()
	<-entered
	a.expectError(a.do("POST", "/v1/queue/q", padded(1<<19)), 503, cluster.CodeOverloaded)
	a.must("POST", "/v1/queue/q", testSend)
	close(end)
	if got := <-ended; got != "HTTP/1.1 200 OK" {
		t.Errorf("the request in progress got %q", got)
	}
	a.must("POST", "/v1/queue/q", padded(1<<19))
	if held := usedOf(a.server.bodies); held != 0 {
		t.Errorf("%d bytes are held by nobody", held)
	}
}

// Slow clients lose their connection, and others do not.
func TestSlowClients(t *testing.T) {
	a := listening(t, Limits{ReadHeader: 200 * time.Millisecond, Read: time.Second, Idle: 200 * time.Millisecond})
	t.Run("header", func(t *testing.T) {
		conn := a.dial()
		if _, err := io.WriteString(conn, "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nX-Slow: "); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(conn); err != nil || strings.Contains(string(text), "200 OK") {
			t.Errorf("response %q, %v", text, err)
		}
	})
	t.Run("body", func(t *testing.T) {
		conn := a.dial()
		if _, err := fmt.Fprintf(conn, "POST /v1/queue/q HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 1000\r\n\r\n{", a.token); err != nil {
			t.Fatal(err)
		}
		if status, text := a.readResponse(conn); status != 400 || !strings.Contains(text, apierror.CodeBodyUnreadable) || !strings.Contains(text, apierror.OutcomeNotApplied) {
			t.Errorf("status %d %s", status, text)
		}
		if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the connection goes on: %v", err)
		}
	})
	t.Run("no request", func(t *testing.T) {
		if text, err := io.ReadAll(a.dial()); err != nil || len(text) > 0 {
			t.Errorf("response %q, %v", text, err)
		}
	})
	t.Run("no further request", func(t *testing.T) {
		conn := a.dial()
		if _, err := io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(text), "HTTP/1.1 200 OK\r\n") {
			t.Errorf("response %q, %v", text, err)
		}
	})
}

// While a long poll uses the only connection, others only get health checks.
func TestHealthChecksWithoutAFreeConnection(t *testing.T) {
	a := listening(t, Limits{Connections: 1})
	entered, end, ended := make(chan struct{}), make(chan struct{}), make(chan string)
	a.node.onReceive = func(context.Context, time.Duration) {
		close(entered)
		<-end
	}
	go func() { ended <- a.overTheWire(`{"Action":"ReceiveMessage"}`) }()
	<-entered
	for _, path := range []string{"/livez", "/readyz"} {
		if status, text := a.sendAll("GET "+path+" HTTP/1.1\r\nHost: x", ""); status != 200 {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	for _, request := range []string{"GET /v1/queues", "POST /v1/queue/q"} {
		status, text := a.sendAll(request+" HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer "+a.token, "")
		if status != 503 || !strings.Contains(text, cluster.CodeOverloaded) {
			t.Errorf("%s: %d %s", request, status, text)
		}
	}
	close(end)
	if got := <-ended; got != "HTTP/1.1 200 OK" {
		t.Errorf("the long poll got %q", got)
	}
}

// The limit of connections depends on the limit of open files.
func TestOpenFilesLimitConnections(t *testing.T) {
	for files, want := range map[int]int{0: 20_000, 1_000_000: 20_000, 20_000: 19_000, 1_024: 256} {
		if got := (Limits{OpenFiles: files}).orDefaults().Connections; got != want {
			t.Errorf("%d connections with %d files, want %d", got, files, want)
		}
	}
}

// The response is plain text, because no handler gets the request.
func TestHugeHeadersAreRejected(t *testing.T) {
	a := listening(t, Limits{HeaderBytes: 1 << 10})
	conn := a.dial()
	if _, err := io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\nX-Huge: "+strings.Repeat("x", 5<<10)+"\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n') // the rest may be lost when the connection closes
	if err != nil || !strings.HasPrefix(line, "HTTP/1.1 431 ") {
		t.Errorf("got %q, %v", line, err)
	}
}

// Strange paths are names that do not exist, and never cause internal errors.
func TestStrangePaths(t *testing.T) {
	a := listening(t, Limits{})
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"GET", "/v1/queues/a%2Fb", "", 404}, {"GET", "/v1/queues/a%252Fb", "", 404}, {"GET", "/v1/queues/%00", "", 404},
		{"GET", "/v1/queues/%ff%fe", "", 404}, {"GET", "/v1/queues/%2e%2e", "", 404}, {"GET", "/v1/queues/..", "", 404},
		{"GET", "/v1/queues/" + strings.Repeat("a", 10_000), "", 404}, {"GET", "/v1/queues/%E2%80%AE", "", 404},
		{"GET", "/v1/queues/q%zz", "", 400}, {"GET", "/v1/queues/q%", "", 400}, {"GET", "/v1/queues/;", "", 404},
		{"GET", "/v1/queues/q?%zz", "", 400}, {"GET", "//v1/queues/q", "", 404}, {"GET", "http://other/v1/queues/q", "", 200},
		{"GET", "/v1/queues/%71", "", 200}, {"POST", "/v1/queue/%71", testSend, 200}, {"POST", "/v1/queue/q%2F", testSend, 404},
		{"GET", "*", "", 404}, {"OPTIONS", "*", "", 200}, {"PATCH", "/v1/auth/users/%ff", `{"can":[]}`, 404},
		{"DELETE", "/v1/cluster/members/%ff", "", 403}, {"GET", "/v1/auth/api-keys?created_by=%ff", "", 400},
	} {
		status, text := a.sendAll(fmt.Sprintf("%s %s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: %d", c.method, c.path, a.token, len(c.body)), c.body)
		if status != c.status {
			t.Errorf("%s %s: %d %s, want %d", c.method, decode.Clip(c.path), status, text, c.status)
		}
	}
}

// Other nodes write the request ID in their logs.
func TestRequestIDReachesTheNode(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	given := ""
	a.node.onReceive = func(ctx context.Context, _ time.Duration) { given = fmt.Sprint(ctx) } // includes the values of the context
	r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(`{"Action":"ReceiveMessage"}`))
	r.Header.Set("Authorization", "Bearer "+a.token)
	r.Header.Set("X-Request-Id", "mine-1")
	if got := a.send(r); got.status != 200 || !strings.Contains(given, "mine-1") {
		t.Errorf("%d %s, the node was given %q", got.status, got.body, given)
	}
}
