package transport

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	patience     = 20 * time.Second
	testCluster  = "cluster-1"
	pollInterval = 2 * time.Millisecond
)

// eventually polls condition until it holds. Only this helper uses real time.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	deadline := time.After(patience)
	for !condition() {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("waited %s in vain: %s", patience, what)
		}
	}
}

func receive[T any](t testing.TB, what string, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(patience):
		t.Fatalf("waited %s in vain: %s", patience, what)
		panic("unreachable")
	}
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func contextFor(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

// testKey returns the key of a node in the tests.
func testKey(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func idOf(name string) string { return NodeID(name, testKey(name)) }

// directory is the address table that the ports of a test share.
type directory struct {
	mu        sync.Mutex
	addresses map[string]string
}

func newDirectory() *directory { return &directory{addresses: make(map[string]string)} }

func (d *directory) set(id, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addresses[id] = address
}

func (d *directory) lookup(id string) (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a, ok := d.addresses[id]
	return a, ok
}

// listen opens a port. Without a key, it is that of a new node.
func listen(t testing.TB, o Options) *Port {
	t.Helper()
	if o.Key == nil {
		o.Key = testKey("new")
	}
	p := must(Listen("127.0.0.1:0", o))(t)
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// memberPort opens a port for a member, which d then contains. All nodes are members unless o decides otherwise.
func memberPort(t testing.TB, d *directory, name string, o Options) *Port {
	t.Helper()
	o.ID, o.Key, o.Addresses = idOf(name), testKey(name), d.lookup
	if o.Authorize == nil {
		o.Authorize = func(string) error { return nil }
	}
	p := listen(t, o)
	p.SetCluster(testCluster)
	d.set(o.ID, p.Addr().String())
	return p
}

// handlerFunc is a Handler made of a function.
type handlerFunc func(ctx context.Context, sender string, req *clusterpb.Request, respond func(*clusterpb.Response))

func (f handlerFunc) Handle(ctx context.Context, sender string, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	f(ctx, sender, req, respond)
}

// echo responds to a propose request with a result that contains its bytes.
func echo(_ context.Context, _ string, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	respond(echoOf(req))
}

func echoOf(req *clusterpb.Request) *clusterpb.Response {
	result := &fsmpb.Result{Error: &fsmpb.Error{Code: string(req.GetPropose())}}
	return &clusterpb.Response{Result: &clusterpb.Response_Propose{Propose: result}}
}

func echoed(resp *clusterpb.Response) string { return resp.GetPropose().GetError().GetCode() }

func propose(b string) *clusterpb.Request {
	return &clusterpb.Request{Op: &clusterpb.Request_Propose{Propose: []byte(b)}}
}

// proposeLarge returns a request with size zero bytes. Letters would parse as millions of protobuf
// fields, and turns.ClassOf needs seconds for those under the race detector.
func proposeLarge(size int) *clusterpb.Request {
	return &clusterpb.Request{Op: &clusterpb.Request_Propose{Propose: make([]byte, size)}}
}

// cutDialer is a net.Dialer that can fail or close its connections on demand.
type cutDialer struct {
	mu     sync.Mutex
	conns  []net.Conn
	dials  int
	broken error
}

func (d *cutDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	d.mu.Lock()
	d.dials++
	broken := d.broken
	d.mu.Unlock()
	if broken != nil {
		return nil, broken
	}
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conns = append(d.conns, c)
	return c, nil
}

func (d *cutDialer) setBroken(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = err
}

func (d *cutDialer) attempts() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dials
}

func (d *cutDialer) cut() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.conns {
		closeQuietly(c)
	}
	d.conns = nil
}
