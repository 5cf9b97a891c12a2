package httpd

import (
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// countedBody counts how many bytes are read.
type countedBody struct {
	io.Reader
	read int
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.read += n
	return n, err
}

// TestBodyLimitOfEachRoute checks the limit of each route.
func TestBodyLimitOfEachRoute(t *testing.T) {
	a := newStateAPI(t)
	for _, rt := range routes(new(Server)) {
		if rt.kind != write || rt.path == messagePath {
			continue
		}
		path := strings.NewReplacer(":name", "nobody", ":id", "1", ":prefix", "q").Replace(rt.path)
		limit := wire.MaxSmallBodyBytes
		if rt.access == public {
			limit = wire.MaxPublicBodyBytes
		} else if rt.path == deploymentsPath {
			limit = wire.MaxBodyBytes
		}
		for _, length := range []int64{-1, 0} { // chunked, and with a Content-Length
			for size, rejected := range map[int]bool{limit: false, limit + 1: true} {
				r := httptest.NewRequest(rt.method, path, strings.NewReader(strings.Repeat(" ", size)))
				r.ContentLength += length * (r.ContentLength + 1)
				r.Header.Set("Authorization", "Bearer "+a.token)
				if got := a.send(r); (got.status == 413) != rejected || rejected && !strings.Contains(got.body, fmt.Sprintf("%d bytes", limit)) {
					t.Errorf("%s %s with %d bytes, length %d: %d %s", rt.method, path, size, r.ContentLength, got.status, got.body)
				}
			}
		}
	}
}

// The key is looked up before the body is read, because anyone can invent one.
func TestUnknownAPIKeysAreRejectedBeforeTheBody(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	known := a.server.node.(*stateNode)
	_, key := a.createKey("ci")
	old := &laggingNode{known, newStateAPI(t).server.node.(*stateNode)} // its state does not have the key
	for _, c := range []struct {
		name, key string
		node      testNode
		noLeader  bool
		size      int
		chunked   bool
		status    int
		code      string
		most      int // bytes read
	}{
		{"known", key, known, false, 1 << 20, false, 200, "", 1 << 20},
		{"known, in chunks", key, known, false, 1 << 20, true, 200, "", 1 << 20},
		{"known, without a leader to ask", key, known, true, 1 << 20, false, 200, "", 1 << 20},
		{"known to the leader", key, old, false, 1 << 20, false, 200, "", 1 << 20},
		{"perhaps known to a leader", key, old, true, 1 << 20, false, 503, cluster.CodeNoLeader, 0},
		{"made up", "fqk_" + strings.Repeat("A", 43), known, false, 1 << 20, false, 401, errcode.Unauthenticated, 0},
		{"made up, in chunks", "fqk_" + strings.Repeat("A", 43), known, false, 1 << 20, true, 401, errcode.Unauthenticated, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			a.node.err = nil
			a.use(c.node)
			if c.noLeader {
				a.node.err = errNoLeader
			}
			body := &countedBody{Reader: strings.NewReader(testSend + strings.Repeat(" ", c.size-len(testSend)))}
			r := httptest.NewRequest("POST", "/v1/queue/q", body)
			r.ContentLength = int64(c.size)
			if c.chunked {
				r.ContentLength = -1
			}
			r.Header.Set("X-Api-Key", c.key)
			r.Header.Set("Expect", "100-continue") // otherwise the node reads and discards rejected bodies
			got := a.send(r)
			if got.status != c.status || got.text("code") != c.code || body.read > c.most {
				t.Errorf("%d %s after %d bytes, want %d %s after at most %d", got.status, got.body, body.read, c.status, c.code, c.most)
			}
		})
	}
	if used := usedOf(a.server.bodies); used != 0 {
		t.Errorf("%d bytes are held by nobody", used)
	}
}

// stuckBody is a body whose last byte does not arrive until the test ends it.
type stuckBody struct {
	io.Reader
	once  sync.Once
	stuck func()
	end   <-chan struct{}
}

func (b *stuckBody) Read(p []byte) (int, error) {
	if n, err := b.Reader.Read(p); err == nil {
		return n, nil
	}
	b.once.Do(b.stuck)
	<-b.end
	return 0, io.ErrUnexpectedEOF
}

// slowly sends a request whose last byte does not arrive until the returned function is called.
func (a *testAPI) slowly(path, credential string, size int) (finish func()) {
	a.t.Helper()
	stuck, end, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	r := httptest.NewRequest("POST", path, &stuckBody{stuck: func() { close(stuck) }, end: end, Reader: strings.NewReader(strings.Repeat(" ", size-1))})
	r.ContentLength = int64(size)
	if credential != "" {
		r.Header.Set("Authorization", "Bearer "+credential)
	}
	go func() {
		a.server.Handler().ServeHTTP(httptest.NewRecorder(), r)
		close(ended)
	}()
	select {
	case <-stuck:
	case <-ended:
		a.t.Fatalf("%s was rejected before its body had arrived", path)
	}
	return func() {
		close(end)
		<-ended
	}
}

// Requests without a credential use none of the memory for bodies.
func TestSlowPublicRequestsNeedNoQuota(t *testing.T) {
	a := newStateAPIWith(t, Config{Limits: Limits{BodyBytes: 1 << 20}})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for range 2 * (1 << 20) / wire.MaxPublicBodyBytes {
		defer a.slowly("/v1/auth/login", "", wire.MaxPublicBodyBytes)()
	}
	a.as("", func() {
		a.expectError(a.do("POST", "/v1/auth/login", bobsCredentials), 401, auth.CodeInvalidCredentials)
	})
	a.must("POST", "/v1/queue/q", testSend+strings.Repeat(" ", 1<<18))
}

// One user fills its part of the memory for bodies.
func TestOneUserLeavesMemoryForOthers(t *testing.T) {
	a := newStateAPIWith(t, Config{Limits: Limits{BodyBytes: 1 << 20}})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	_, key := a.createKey("ci")
	big := testSend + strings.Repeat(" ", 1<<17)
	for range 3 {
		defer a.slowly("/v1/queue/q", a.token, 1<<18-1)()
	}
	a.expectError(a.do("POST", "/v1/queue/q", big), 503, cluster.CodeOverloaded)
	a.must("POST", "/v1/queue/q", testSend)
	for _, other := range []string{a.user("bob"), key} {
		a.as(other, func() { a.must("POST", "/v1/queue/q", big) })
	}
}
