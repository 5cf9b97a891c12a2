package transport

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

const (
	// openTimeout limits the TLS handshake and the preamble.
	openTimeout = 5 * time.Second

	keepAliveIdle     = 2 * time.Second
	keepAliveInterval = 1 * time.Second
	keepAliveCount    = 3
	userTimeout       = 5 * time.Second
)

// DialFunc opens a TCP connection. The address may contain a DNS name.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Options of a Port. Calls need Addresses, the rpc service needs Handler, and joining nodes need
// JoinKeys and Admit.
type Options struct {
	ID     string             // of this node, see NodeID
	Key    ed25519.PrivateKey // of this node
	Logger hclog.Logger
	Memory memory.Limit // lowers maxQueued
	// Authorize returns nil for a member. Otherwise the error is sent to the node. ErrRemoved tells it that the cluster has removed it.
	Authorize func(id string) error
	// Addresses returns the address (host:port) of a member. It is called for each connection.
	Addresses func(id string) (address string, ok bool)
	// Dial replaces the TCP dialer, for example to inject faults.
	Dial DialFunc
	// Listen replaces net.Listen.
	Listen func(network, address string) (net.Listener, error)
	// Handler handles requests of other members. It must be ready before SetCluster.
	Handler Handler
	// Complete adds the messages to the response of a Receive just before it is sent. So messages
	// for a slow member take no memory. It may be nil.
	Complete func(*clusterpb.Response)
	// Undelivered receives the response of a Receive whose caller has gone, so that its messages
	// can be returned. It must not block, and may be nil.
	Undelivered func(target string, resp *clusterpb.Response)
	// Standing ranks this process among others with its key. It may be nil.
	Standing func() Standing
	// OnTwin decides whether this process yields to another one with its key. It may be nil.
	OnTwin func(Twin) (hasYielded bool)
	// OnMember is called before a connection is used, if the member has proved its key at that address. It may be nil.
	OnMember func(id, address string)
	// Responds reports whether a member still answers on its open connections. It may be nil.
	Responds func(id string) bool
	// JoinKeys returns the keys of the valid join tokens.
	JoinKeys func() []*fsmpb.JoinKey
	// Admit decides about a joining node that has proved one of JoinKeys. ctx ends with the
	// connection after 10 s.
	Admit func(ctx context.Context, remote net.Addr, key *fsmpb.JoinKey, req *clusterpb.JoinRequest) *clusterpb.JoinResponse

	joinTimeout time.Duration // tests shorten it
}

// Port is the cluster port of a node. Its methods are safe for concurrent use.
type Port struct {
	opts        Options
	listener    net.Listener
	certificate tls.Certificate
	cluster     atomic.Value // string, the cluster ID

	raft         *feed
	appends      *feed
	joins        chan struct{} // one token per join request
	unidentified unidentified

	rejectedLog LogLimit // limits log lines that strangers can cause

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // all goroutines of the port

	mu     sync.Mutex
	closed bool
	conns  map[net.Conn]remote // every open TCP connection, accepted or dialed
	links  map[string]*link

	calls sync.Pool // of *call
	ips   ipBook

	// replaced has the last process of each member that has lost its place, by node ID.
	replaced sync.Map

	sentRequests, sentFrames atomic.Uint64 // to other members
}

// Listen opens the port. It serves only join requests until SetCluster is called.
func Listen(addr string, o Options) (*Port, error) {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	if o.Listen == nil {
		o.Listen = net.Listen
	}
	if o.Standing == nil {
		o.Standing = func() Standing { return Standing{} }
	}
	if o.OnTwin == nil {
		o.OnTwin = func(Twin) bool { return false }
	}
	if o.OnMember == nil {
		o.OnMember = func(string, string) {}
	}
	o.joinTimeout = cmp.Or(o.joinTimeout, joinTimeout)
	certificate, err := selfSigned(o.Key)
	if err != nil {
		return nil, err
	}
	listener, err := o.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen on cluster port: %w", err)
	}
	p := &Port{
		opts:         o,
		listener:     listener,
		certificate:  certificate,
		joins:        make(chan struct{}, maxJoins),
		unidentified: unidentified{log: o.Logger, limit: LogLimit{PerSecond: 1}},
		rejectedLog:  LogLimit{PerSecond: 1},
		conns:        make(map[net.Conn]remote),
		links:        make(map[string]*link),
		calls:        sync.Pool{New: func() any { return newCall() }},
	}
	p.raft, p.appends = newFeed(p.raftAddr), newFeed(p.raftAddr)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.cluster.Store("")
	p.start(p.accept)
	return p, nil
}

// SetCluster makes the port serve the members of a cluster.
func (p *Port) SetCluster(id string) { p.cluster.Store(id) }

// Addr returns the listen address.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// Close closes all connections, ends all calls and waits for all goroutines.
func (p *Port) Close() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.cancel()
	err := p.listener.Close()
	if errors.Is(err, net.ErrClosed) { // closed before
		err = nil
	}
	p.closeConns() // first, so that a stalled member cannot delay the following steps
	p.raft.shut()
	p.appends.shut()
	p.wg.Wait()
	if err != nil {
		return fmt.Errorf("close cluster port: %w", err)
	}
	return nil
}

func (p *Port) closeConns() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		closeQuietly(c)
	}
}

// start runs f in a goroutine that Close waits for. It returns false if the port is closed.
func (p *Port) start(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.wg.Go(f)
	return true
}

func (p *Port) accept() {
	for {
		c, err := p.listener.Accept()
		if err != nil {
			if p.ctx.Err() != nil {
				return
			}
			p.opts.Logger.Warn("cannot accept a connection on the cluster port", "error", err)
			if !p.pause(acceptPause) {
				return
			}
			continue
		}
		p.unidentified.add(c)
		if !p.start(func() { p.serve(c) }) {
			closeQuietly(c)
			return
		}
	}
}

// acceptPause follows a failed accept, which usually means a lack of file descriptors.
const acceptPause = 50 * time.Millisecond

// pause waits for d. It returns false if the port is closed.
func (p *Port) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// track sets the socket options and registers the connection for Close.
func (p *Port) track(c net.Conn) error {
	if tcp, ok := c.(*net.TCPConn); ok {
		if err := setOptions(tcp); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return net.ErrClosed
	}
	p.conns[c] = remote{}
	return nil
}

// remote is the other side of a connection, as far as it is known.
type remote struct {
	id      string
	process string // see processOf; empty until both sides have accepted the connection
}

// identify records who is on the other side of a connection. Callers check the membership afterwards, so that Forget misses no
// connection.
func (p *Port) identify(c net.Conn, other remote) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, open := p.conns[c]; open {
		p.conns[c] = other
	}
}

// Forget closes the connections of former members, in both directions.
func (p *Port) Forget(left func(id string) bool) {
	p.ips.forget(left)
	p.mu.Lock()
	defer p.mu.Unlock()
	for c, other := range p.conns {
		if other.id != "" && left(other.id) {
			closeQuietly(c)
		}
	}
	for id, l := range p.links {
		if left(id) {
			l.end()
			delete(p.links, id)
		}
	}
}

func (p *Port) forget(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
}

// setOptions detects a dead peer within five seconds.
func setOptions(c *net.TCPConn) error {
	err := c.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: true, Idle: keepAliveIdle, Interval: keepAliveInterval, Count: keepAliveCount,
	})
	if err != nil {
		return fmt.Errorf("set keepalive: %w", err)
	}
	if err := setUserTimeout(c, userTimeout); err != nil {
		return fmt.Errorf("set TCP user timeout: %w", err)
	}
	return nil
}

// memberConn is a connection with an accepted preamble.
type memberConn struct {
	*tls.Conn
	peer    string // ID of the other side
	release func()
}

func (p *Port) newMemberConn(c *tls.Conn, peer string) *memberConn {
	p.identify(c.NetConn(), remote{peer, processOf(c)})
	return &memberConn{Conn: c, peer: peer, release: sync.OnceFunc(func() { p.forget(c.NetConn()) })}
}

// Close closes the connection and its socket.
func (c *memberConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

// closeQuietly closes a connection and ignores errors, because the connection is given up.
func closeQuietly(c interface{ Close() error }) {
	if err := c.Close(); err != nil {
		return
	}
}
