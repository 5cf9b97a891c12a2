package transport

import (
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// deliverTimeout limits how long an accepted connection waits for its service. Raft may not have
// started yet.
const deliverTimeout = 5 * time.Second

// feed is a net.Listener for the connections of one service.
type feed struct {
	addr  func() net.Addr
	conns chan net.Conn
	done  chan struct{}
	shut  func()
}

func newFeed(addr func() net.Addr) *feed {
	f := &feed{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
	f.shut = sync.OnceFunc(func() { close(f.done) })
	return f
}

// deliver passes c to Accept, or closes it if nobody accepts.
func (f *feed) deliver(c net.Conn) {
	timer := time.NewTimer(deliverTimeout)
	defer timer.Stop()
	select {
	case f.conns <- c:
	case <-f.done:
		closeQuietly(c)
	case <-timer.C:
		closeQuietly(c)
	}
}

// Accept returns the next connection, or net.ErrClosed.
func (f *feed) Accept() (net.Conn, error) {
	select {
	case c := <-f.conns:
		return c, nil
	case <-f.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept. Accepted connections stay open.
func (f *feed) Close() error {
	f.shut()
	return nil
}

// Addr returns the address of the service.
func (f *feed) Addr() net.Addr { return f.addr() }

// idAddr is the address of a member in Raft, which is its ID.
type idAddr string

func (idAddr) Network() string  { return "fastqueue" }
func (a idAddr) String() string { return string(a) }

func (p *Port) raftAddr() net.Addr { return idAddr(p.opts.ID) }

// raftLayer implements raft.StreamLayer on the port.
type raftLayer struct {
	*feed
	port    *Port
	service service
}

// RaftLayer returns the stream layer for Raft's network transport. Server addresses must be member
// IDs, which Dial resolves through Options.Addresses. Closing the layer ends Raft's use of the
// port.
func (p *Port) RaftLayer() raft.StreamLayer {
	return raftLayer{feed: p.raft, port: p, service: serviceRaft}
}

// Dial opens a connection to the member whose id is address.
func (l raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	c, err := l.port.dialMember(l.port.ctx, string(address), l.service, timeout)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// AppendLayer is RaftLayer for the connections that carry only AppendEntries.
func (p *Port) AppendLayer() raft.StreamLayer {
	return raftLayer{feed: p.appends, port: p, service: serviceAppend}
}
