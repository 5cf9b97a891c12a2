package httpd

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// expectHandshake asks for a stream. changes are names and values of headers, or of the session.
func (r *rig) expectHandshake(status int, code string, changes ...string) {
	r.t.Helper()
	fields := map[string]string{
		"session": rand.Text(), "Authorization": "Bearer " + r.token, "Connection": "keep-alive, Upgrade", "Upgrade": "websocket",
		"Sec-WebSocket-Protocol": "other, fastqueue.v1", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
	}
	for i := 0; i < len(changes); i += 2 {
		fields[changes[i]] = changes[i+1]
	}
	request, err := http.NewRequestWithContext(r.t.Context(), "GET", "http://"+r.server.Addr().String()+"/v1/stream?session="+fields["session"], nil)
	noError(r.t, err)
	for name, value := range fields {
		request.Header.Set(name, value)
	}
	request.Host = fields["Host"]
	var transport http.Transport
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	noError(r.t, err)
	defer response.Body.Close()
	var body apierror.Body
	if response.StatusCode != http.StatusSwitchingProtocols {
		err = json.NewDecoder(response.Body).Decode(&body)
	}
	if response.StatusCode != status || body.Code != code {
		r.t.Errorf("%q: %d %+v, %v; want %d %s", changes, response.StatusCode, body, err, status, code)
	}
}

func (r *rig) handshakes() {
	r.expectHandshake(101, "")
	r.expectHandshake(101, "", "session", strings.Repeat("_", 16))
	r.expectHandshake(101, "", "session", strings.Repeat("-", 64))
	r.expectHandshake(101, "", "Origin", "http://"+r.server.Addr().String())
	for _, session := range []string{"", strings.Repeat("a", 15), strings.Repeat("a", 65), strings.Repeat("a.", 8)} {
		r.expectHandshake(400, "invalid", "session", session)
	}
	r.expectHandshake(400, "invalid", "Sec-WebSocket-Protocol", "fastqueue.v2")
	r.expectHandshake(400, "invalid", "Sec-WebSocket-Version", "8")
	r.expectHandshake(400, "invalid", "Sec-WebSocket-Key", "short")
	r.expectHandshake(401, "unauthenticated", "Authorization", "")
	r.expectHandshake(401, "unauthenticated", "Authorization", "Bearer "+auth.APIKeyPrefix+strings.Repeat("A", 43))
	r.expectHandshake(401, "unauthenticated", "Authorization", "Bearer "+r.token[:len(r.token)-8]+"AAAAAAAA")
	r.expectHandshake(403, "foreign_page", "Origin", "https://example.com")
	r.expectHandshake(403, "foreign_page", "Origin", "null")
	r.expectHandshake(403, "foreign_page", "Sec-Fetch-Site", "cross-site")
	r.expectHandshake(426, "websocket_required", "Upgrade", "")
	r.node.stateless.Store(true)
	r.expectHandshake(503, "move")
}

func (r *rig) https() {
	authority, files := newAuthority(r.t), filesIn(r.t.TempDir())
	writeTLSFiles(r.t, files, authority.issue(time.Now().Add(time.Hour)))
	certificate, err := OpenCertificate(files, hclog.NewNullLogger())
	noError(r.t, err)
	r.serve(Config{Certificate: certificate})
	r.expectHandshake(403, "https_required", "Host", "n1:9080") // the server takes it for a request of another machine
	p := r.dialWith("https", rand.Text(), &websocket.DialOptions{
		Host: "n1:9080", HTTPHeader: http.Header{"Authorization": {"Bearer " + r.token}},
		HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.pool(), ServerName: "example.com"}}},
	})
	p.sendMessages(1, 1)
	p.expect(1, "")
}

func (r *rig) revokedCredentials() {
	key, path := r.newKey()
	producer, idle, worker := r.dialAs(key, rand.Text()), r.dialAs(key, rand.Text()), r.dialAs(key, rand.Text())
	worker.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":30}]}`)
	worker.roundTrip()
	r.must("DELETE", path, "")
	producer.sendMessages(1, 1)
	producer.expect(1, "unauthenticated")
	producer.expectClose(4401, "unauthenticated: ")
	r.expectHandshake(401, "unauthenticated", "Authorization", "Bearer "+key)
	r.expectMessages(0)
	idle.send(`{"Heartbeat":[{"Number":1}]}`)
	idle.expectClose(4401, "unauthenticated: ")
	r.fill(1)
	if worker.expectClose(4401, "unauthenticated: "); len(worker.jobs) > 0 {
		r.t.Error("a revoked key got a job")
	}

	login := r.must("POST", "/v1/auth/login", streamLogin)
	p := r.dialAs(login.text("access_token"), rand.Text())
	r.must("POST", "/v1/auth/logout", `{"refresh_token":"`+login.text("refresh_token")+`"}`)
	p.sendMessages(1, 1)
	p.expectClose(4401, "unauthenticated: ")
	r.expectHandshake(401, "unauthenticated", "Authorization", "Bearer "+login.text("access_token"))
}

func (r *rig) lostRights() {
	key, path := r.newKey()
	p := r.dialAs(key, rand.Text())
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":30}]}`)
	p.roundTrip()
	r.must("PATCH", path, `{"can":["send other"]}`)
	p.sendMessages(2, 1)
	p.expect(2, "forbidden")
	p.send(`{"Heartbeat":[{"Number":3,$Q,"ReceiptHandles":["x"]}]}`)
	p.expect(3, "forbidden")
	r.fill(1)
	p.expect(1, "forbidden")
	p.send(`{"Heartbeat":[{"Number":4,$Q}]}`)
	p.expect(4, "forbidden")
	p.expectJobs(0)
}

func (r *rig) expiredToken() {
	setAuth(r.server, auth.New(auth.Config{}, r.node.Node)) // with the right clock, so the handshake works however long it takes
	r.node.ahead.Store(int64(time.Hour))
	r.dial().expectClose(4401, "token_expired: ")
	setAuth(r.server, auth.New(auth.Config{}, r.node))
	r.expectHandshake(401, "token_expired")
}

func (r *rig) numberOfStreams() {
	r.serve(Config{Limits: Limits{Connections: 16}})
	first := r.dial()
	for range 8 {
		r.dial()
	}
	r.expectHandshake(503, "overloaded")
	key, _ := r.newKey()
	for range 3 {
		r.dialAs(key, rand.Text())
	}
	r.expectHandshake(503, "overloaded", "Authorization", "Bearer "+key)
	noError(r.t, first.ws.Close(websocket.StatusNormalClosure, ""))
	r.until("room for a stream", func() bool { return r.openStreams() == 11 })
	r.dial()
}

func (r *rig) openStreams() int {
	return int(usedOf(r.server.streams.Places))
}

func (r *rig) silence() {
	r.serve(Config{Limits: Limits{StreamSilence: 50 * time.Millisecond}})
	r.dial().expectClose(0, "")
}

// The time limit for writing a frame must not apply to a later pong.
func (r *rig) ping() {
	const limit = 500 * time.Millisecond
	r.serve(Config{Limits: Limits{Response: limit}})
	p := r.dial()
	time.Sleep(limit)
	noError(r.t, p.ws.Ping(p.ws.CloseRead(r.t.Context())))
}

func (r *rig) age() {
	r.serve(Config{Limits: Limits{StreamLife: 20 * time.Millisecond}})
	r.dial().expectClose(4503, "move: ")
}

func (r *rig) draining() {
	p := r.dial()
	r.node.stopping.Store(true)
	p.sendMessages(1, 1)
	p.expectClose(4503, "move: ")
	r.expectMessages(len(p.results))
	r.expectHandshake(503, "move")
}

// Operations that the node has taken get results. Later ones have no effect.
func (r *rig) closeWithOpenWrites() {
	p, worker, resume := r.dial(), r.dial(), r.slowDown()
	worker.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":30,"Credit":0}]}`)
	worker.roundTrip()
	p.sendMessages(1, 10)
	r.until("the sends", func() bool { return r.node.merged.Load() == 10 })
	closed := make(chan error, 1)
	go func() { closed <- r.server.Close(context.Background()) }()
	worker.expectClose(4503, "move: ")
	r.openStreams() // waits until Close has told all streams
	p.sendMessages(11, 10)
	resume()
	if p.expectClose(4503, "move: "); len(p.results) != 10 {
		r.t.Errorf("results: %v", p.results)
	}
	noError(r.t, <-closed)
	r.expectMessages(10)
}

func (r *rig) closeWithoutPatience() {
	p, resume := r.dial(), r.slowDown()
	p.sendMessages(1, 1)
	r.until("the send", func() bool { return r.node.merged.Load() == 1 })
	ended, cancel := context.WithCancel(r.t.Context())
	cancel()
	closed := make(chan error, 1)
	go func() { closed <- r.server.Close(ended) }()
	p.expectClose(0, "") // a reason would promise that the send had no effect
	resume()
	<-closed
}

func (r *rig) panics() {
	p, other := r.dial(), r.dial()
	r.node.broken.Store(true)
	p.send(`{"Heartbeat":[{"Number":1}]}`)
	p.expectClose(0, "")
	r.node.broken.Store(false)
	other.roundTrip()
	r.until("the end of the stream", func() bool { return testutil.ToFloat64(r.server.metrics.Streams) == 1 })
}
