// Section 10.2.2 of the Raft thesis (pipelining). The pipeline of raft v1.8.0 can block forever
// (https://github.com/hashicorp/raft/issues/612).

package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// pipelineDepth limits the requests to one follower that have no response yet.
const pipelineDepth = 16

// pipeline sends log entries to a distant voter without waiting for its responses. Raft calls
// AppendEntries and Close from one goroutine, and collect runs in another one.
//
// If the connection breaks, the requests in flight are repeated as single calls. Leaving that to
// Raft would delay them until its next timeout.
type pipeline struct {
	t  *retryingTransport
	id raft.ServerID
	at raft.ServerAddress

	lastCall time.Time // of AppendEntries

	ctx      context.Context // ends with Close, or when the follower rejects a request
	cancel   context.CancelFunc
	conn     atomic.Pointer[transport.FrameConn] // nil: broken
	room     *semaphore.Weighted                 // each request in flight holds one
	inFlight chan *pipelined
	answered chan raft.AppendFuture
	running  sync.WaitGroup
}

// pipelined is a request of a pipeline. Raft sees it only when it has a response.
type pipelined struct {
	start time.Time
	conn  *transport.FrameConn // nil: not sent
	args  raft.AppendEntriesRequest
	resp  raft.AppendEntriesResponse
}

func (f *pipelined) Error() error                          { return nil }
func (f *pipelined) Start() time.Time                      { return f.start }
func (f *pipelined) Request() *raft.AppendEntriesRequest   { return &f.args }
func (f *pipelined) Response() *raft.AppendEntriesResponse { return &f.resp }

// AppendEntriesPipeline implements raft.Transport. Near members and standbys get single calls.
func (t *retryingTransport) AppendEntriesPipeline(id raft.ServerID, at raft.ServerAddress) (raft.AppendPipeline, error) {
	r := t.raft.Load()
	if r == nil || t.connect == nil || !t.isDistant() || isNonvoter(r, id) {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	conn, err := t.connect(at)
	if err != nil {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	p := &pipeline{
		t: t, id: id, at: at, room: semaphore.NewWeighted(pipelineDepth),
		inFlight: make(chan *pipelined, pipelineDepth), answered: make(chan raft.AppendFuture, 1),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.conn.Store(conn)
	p.running.Go(p.collect)
	return p, nil
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answered }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.cancel()
	p.hangUp(p.conn.Load())
	p.running.Wait()
	return nil
}

func (p *pipeline) hangUp(conn *transport.FrameConn) {
	if conn != nil && p.conn.CompareAndSwap(conn, nil) {
		_ = conn.Close() // its requests are repeated
	}
}

// AppendEntries implements raft.AppendPipeline. Raft passes at most 64 entries, and would send the
// rest only with its next entry. So this goes on to the end of the log, in requests of limited size.
// Raft continues after the last entry of args, and does not use the future.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	r := p.t.raft.Load()
	next, last := *args, r.LastIndex()
	isIdle := time.Since(p.lastCall) > retryInterval
	defer func() { p.lastCall = time.Now() }()
	for {
		f := &pipelined{args: next}
		p.t.prepare(p.id, &f.args)
		sent := f.args.Entries
		if err := p.send(f); err != nil {
			return nil, err
		}
		if len(sent) == 0 {
			if isIdle && !p.t.isDistant() { // no entry or transfer waits, so Raft can return to single calls
				return nil, raft.ErrPipelineShutdown
			}
			if next.PrevLogEntry == args.PrevLogEntry {
				args.Entries = nil
			}
			return nil, nil
		}
		args.Entries = sent
		end := sent[len(sent)-1]
		if end.Index >= last {
			return nil, nil
		}
		first := &raft.Log{}
		if err := p.t.getLog(end.Index+1, first); err != nil {
			return nil, err
		}
		next.PrevLogEntry, next.PrevLogTerm = end.Index, end.Term
		next.Entries = p.t.readEntries([]*raft.Log{first}, last)
		if r.CurrentTerm() != args.Term { // the log may be that of another leader
			return nil, raft.ErrPipelineShutdown
		}
	}
}

// send writes a request, or leaves it to collect if there is no connection. An empty request waits
// for those in flight, because a leadership transfer makes them in a loop.
func (p *pipeline) send(f *pipelined) error {
	wanted := int64(1)
	if p.conn.Load() == nil || len(f.args.Entries) == 0 {
		wanted = pipelineDepth
	}
	if p.room.Acquire(p.ctx, wanted) != nil {
		return raft.ErrPipelineShutdown
	}
	p.room.Release(wanted - 1)
	if p.conn.Load() == nil && wanted == pipelineDepth {
		conn, _ := p.t.connect(p.at) // collect retries
		p.conn.Store(conn)
	}
	f.start, f.conn = time.Now(), p.conn.Load()
	if f.conn != nil {
		failed := p.t.silent(f.args.Term) ||
			f.conn.SetWriteDeadline(f.start.Add(raftTimeout)) != nil ||
			f.conn.Send(encodeAppend(&f.args)) != nil
		if failed {
			p.hangUp(f.conn)
		}
	}
	p.inFlight <- f
	return nil
}

// collect passes the responses to Raft in order. When it ends, it frees a waiting sender.
func (p *pipeline) collect() {
	defer p.cancel()
	for {
		var f *pipelined
		select {
		case f = <-p.inFlight:
		case <-p.ctx.Done():
			return
		}
		if !p.receive(f) {
			p.hangUp(f.conn)
			isWanted := p.ctx.Err() == nil && p.t.shouldRetry(p.id, f.args.Term)
			if !isWanted || p.t.retry(p.id, p.at, &f.args, &f.resp) != nil {
				return
			}
		}
		select {
		case p.answered <- f:
		case <-p.ctx.Done():
			return
		}
		if !f.resp.Success || f.resp.Term > f.args.Term { // Raft reads no further response
			return
		}
		p.room.Release(1)
	}
}

// receive reads the response to a request. After a failure, the connection may still have buffered
// the response to an earlier request, so it is not read again.
func (p *pipeline) receive(f *pipelined) bool {
	if f.conn == nil || f.conn != p.conn.Load() || f.conn.SetReadDeadline(time.Now().Add(raftTimeout)) != nil {
		return false
	}
	frame, err := f.conn.Receive()
	if err != nil || decodeAppendResponse(frame, &f.resp) != nil {
		return false
	}
	if n := len(f.args.Entries); f.resp.Success && n > 0 {
		p.t.confirmed.add(p.id, f.args.Term, f.args.Entries[n-1].Index)
	}
	return true
}
