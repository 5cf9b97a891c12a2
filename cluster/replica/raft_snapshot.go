// Chapter 5 of the Raft thesis sends snapshots in chunks, so that followers can vote in between. raft v1.8.0 sends one stream.

package replica

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// snapshotStallTimeout ends a snapshot transfer without progress. Raft reads snapshots in its main
// loop, so the node cannot vote in the meantime. A stopped leader could block it forever.
const snapshotStallTimeout = 5 * time.Second

// A snapshot may take snapshotTimeout for each timeoutScale bytes. Even a small one needs that time,
// because the member syncs many files before it responds.
const (
	snapshotTimeout = time.Minute
	timeoutScale    = 32 << 20
)

// InstallSnapshot sends each snapshot through a transport of its own, because a transport of Raft has
// one timeout for small snapshots and all other requests.
func (t redialingTransport) InstallSnapshot(id raft.ServerID, at raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.onNewConnection(snapshotTimeout, func(via memberTransport) error {
		return via.InstallSnapshot(id, at, args, resp, data)
	})
}

// dialOnly is a stream layer that accepts no connections. Those that it dials end with ctx.
type dialOnly struct {
	raft.StreamLayer
	ctx    context.Context
	closed chan struct{}
}

// Dial implements raft.StreamLayer.
func (d dialOnly) Dial(at raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	c, err := d.StreamLayer.Dial(at, raftTimeout)
	if err == nil {
		context.AfterFunc(d.ctx, func() { _ = c.Close() }) // Raft has usually closed it already
	}
	return c, err
}

// Accept implements net.Listener.
func (d dialOnly) Accept() (net.Conn, error) {
	<-d.closed
	return nil, net.ErrClosed
}

// Close implements net.Listener.
func (d dialOnly) Close() error {
	close(d.closed)
	return nil
}

// raftConns are the open Raft connections from other members.
type raftConns struct {
	raft.StreamLayer
	mu   sync.Mutex
	open map[*raftConn]bool
}

type raftConn struct {
	net.Conn
	all *raftConns
}

// Accept implements net.Listener.
func (s *raftConns) Accept() (net.Conn, error) {
	c, err := s.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	stream := &raftConn{c, s}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[stream] = true
	return stream, nil
}

// Close implements net.Conn.
func (s *raftConn) Close() error {
	s.all.mu.Lock()
	delete(s.all.open, s)
	s.all.mu.Unlock()
	return s.Conn.Close()
}

// closeAll closes all connections. Members that are alive open new ones.
func (s *raftConns) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for stream := range s.open {
		go func() { _ = stream.Conn.Close() }() // closing TLS may block
	}
}
