package replica

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

const (
	// maxAppendFrame is the size of the largest entry that the log stores accept, and room for the rest of its request.
	maxAppendFrame = 65 << 20
	// maxIdleAppendConns is enough for the entries and the heartbeats of one follower.
	maxIdleAppendConns = 3
)

// appendTransport carries AppendEntries as protobuf, on connections of their own. The transport of the library carries all other
// requests.
type appendTransport struct {
	memberTransport
	layer     raft.StreamLayer
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	requests  chan raft.RPC // of both transports
	heartbeat atomic.Pointer[func(raft.RPC)]

	mu   sync.Mutex
	idle map[raft.ServerAddress][]*transport.FrameConn
}

// newAppendTransport calls prepare with each request that the transport of the library has got, before Raft sees it.
func newAppendTransport(library memberTransport, layer raft.StreamLayer, prepare func(raft.RPC)) *appendTransport {
	t := &appendTransport{
		memberTransport: library, layer: layer, requests: make(chan raft.RPC),
		idle: map[raft.ServerAddress][]*transport.FrameConn{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	go t.accept()
	go t.relay(prepare)
	return t
}

// Consumer implements raft.Transport.
func (t *appendTransport) Consumer() <-chan raft.RPC { return t.requests }

// SetHeartbeatHandler implements raft.Transport.
func (t *appendTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.heartbeat.Store(&handle)
	t.memberTransport.SetHeartbeatHandler(handle)
}

// Close implements raft.WithClose.
func (t *appendTransport) Close() error {
	t.cancel()
	t.mu.Lock()
	idle := t.idle
	t.idle = nil
	t.mu.Unlock()
	for _, conns := range idle {
		for _, c := range conns {
			_ = c.Close() // it has no request
		}
	}
	return errors.Join(t.layer.Close(), t.memberTransport.Close())
}

// AppendEntries implements raft.Transport.
func (t *appendTransport) AppendEntries(_ raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	c, err := t.connection(at)
	if err != nil {
		return err
	}
	if err = exchangeAppend(c, args, resp); err != nil || !t.keep(at, c) {
		_ = c.Close() // a late response must not reach another request
	}
	if err != nil {
		t.closeIdle(at)
	}
	return err
}

// closeIdle closes the unused connections to a member that may have restarted. Each dead one would
// cost a new leader a heartbeat or a pause.
func (t *appendTransport) closeIdle(at raft.ServerAddress) {
	t.mu.Lock()
	idle := t.idle[at]
	delete(t.idle, at)
	t.mu.Unlock()
	for _, c := range idle {
		_ = c.Close() // it has no request
	}
}

func exchangeAppend(c *transport.FrameConn, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := c.SetDeadline(time.Now().Add(raftTimeout)); err != nil {
		return err
	}
	if err := c.Send(encodeAppend(args)); err != nil {
		return err
	}
	frame, err := c.Receive()
	if err != nil {
		return err
	}
	return decodeAppendResponse(frame, resp)
}

// connection returns an idle connection or a new one.
func (t *appendTransport) connection(at raft.ServerAddress) (*transport.FrameConn, error) {
	t.mu.Lock()
	if idle := t.idle[at]; len(idle) > 0 {
		defer t.mu.Unlock()
		t.idle[at] = idle[:len(idle)-1]
		return idle[len(idle)-1], nil
	}
	t.mu.Unlock()
	c, err := t.layer.Dial(at, raftTimeout)
	if err != nil {
		return nil, err
	}
	return transport.NewFrameConn(c, maxAppendFrame), nil
}

// keep reports whether it has kept a connection for the next request.
func (t *appendTransport) keep(at raft.ServerAddress, c *transport.FrameConn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.idle == nil || len(t.idle[at]) >= maxIdleAppendConns {
		return false
	}
	t.idle[at] = append(t.idle[at], c)
	return true
}

// relay passes on the requests that the transport of the library has got.
func (t *appendTransport) relay(prepare func(raft.RPC)) {
	for {
		select {
		case rpc := <-t.memberTransport.Consumer():
			prepare(rpc)
			select {
			case t.requests <- rpc:
			case <-t.ctx.Done():
			}
		case <-t.ctx.Done():
			return
		}
	}
}

func (t *appendTransport) accept() {
	for {
		c, err := t.layer.Accept()
		if err != nil { // the layer is closed
			return
		}
		go t.serve(c)
	}
}

// serve responds to the requests of a leader until one fails. The leader then opens another connection.
func (t *appendTransport) serve(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(t.ctx, func() { _ = conn.Close() })()
	c, responses := transport.NewFrameConn(conn, maxAppendFrame), make(chan raft.RPCResponse, 1)
	patience := time.NewTimer(raftTimeout)
	defer patience.Stop()
	reader := appendReader{conn: c}
	for {
		args, count, err := reader.read()
		if err != nil {
			return
		}
		rpc := raft.RPC{Command: args, RespChan: responses}
		if handle := t.heartbeat.Load(); handle != nil && *handle != nil && isHeartbeat(args) {
			(*handle)(rpc)
		} else if !t.submit(rpc, patience) {
			return
		}
		select {
		case r := <-responses:
			for range count {
				if c.Send(encodeAppendResponse(r)) != nil {
					return
				}
			}
		case <-t.ctx.Done():
			return
		}
	}
}

// submit reports whether Raft has taken a request before its leader has given up. So requests do not pile up while Raft is busy.
func (t *appendTransport) submit(rpc raft.RPC, patience *time.Timer) bool {
	select {
	case t.requests <- rpc:
		return true
	default:
	}
	patience.Reset(raftTimeout)
	defer patience.Stop()
	select {
	case t.requests <- rpc:
		return true
	case <-patience.C:
	case <-t.ctx.Done():
	}
	return false
}

// appendReader reads the requests of a leader. It joins those that a pipeline has sent during the
// follower's last sync, so that they share the next one.
type appendReader struct {
	conn  *transport.FrameConn
	ahead *raft.AppendEntriesRequest // read, but not joined
}

// read returns a request that stands for count requests of the leader. Each needs the response.
func (r *appendReader) read() (args *raft.AppendEntriesRequest, count int, err error) {
	if args, err = r.readOne(); err != nil {
		return nil, 0, err
	}
	for count = 1; count < pipelineDepth && onlyCommands(args.Entries) && r.conn.HasFrame(smallEntryBytes); count++ {
		next, err := r.readOne()
		if err != nil {
			return nil, 0, err
		}
		last := args.Entries[len(args.Entries)-1]
		continues := next.Term == args.Term && next.PrevLogEntry == last.Index && next.PrevLogTerm == last.Term
		if !continues || !onlyCommands(next.Entries) {
			r.ahead = next
			break
		}
		args.Entries = append(args.Entries, next.Entries...)
		args.LeaderCommitIndex = max(args.LeaderCommitIndex, next.LeaderCommitIndex)
	}
	return args, count, nil
}

func (r *appendReader) readOne() (*raft.AppendEntriesRequest, error) {
	if args := r.ahead; args != nil {
		r.ahead = nil
		return args, nil
	}
	frame, err := r.conn.Receive()
	if err != nil {
		return nil, err
	}
	return decodeAppend(frame)
}
