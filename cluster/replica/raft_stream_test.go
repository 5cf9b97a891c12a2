package replica

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// conns connects Raft members through pipes.
type streams map[raft.ServerAddress]*stream

// end closes all connections. Raft reads from them until then.
func (s streams) end() {
	for _, one := range s {
		for _, c := range one.conns {
			_ = c.Close()
		}
	}
}

// stream implements raft.StreamLayer for one member.
type stream struct {
	address raft.ServerAddress
	all     streams
	dialled chan net.Conn
	closed  chan struct{}
	conns   []net.Conn // accepted; only Accept writes it
}

func (s *stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	own, theirs := net.Pipe()
	select {
	case s.all[to].dialled <- theirs:
		return own, nil
	case <-s.all[to].closed:
		return nil, net.ErrClosed
	case <-time.After(timeout):
		return nil, os.ErrDeadlineExceeded
	}
}

func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.dialled:
		s.conns = append(s.conns, c)
		return c, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *stream) Close() error    { close(s.closed); return nil }
func (s *stream) Addr() net.Addr  { return s }
func (s *stream) Network() string { return "pipe" }
func (s *stream) String() string  { return string(s.address) }

// rejecting rejects one AppendEntries request with entries when it is armed.
type rejecting struct {
	memberTransport
	armed    atomic.Bool
	consumer chan raft.RPC
	done     chan struct{}
}

func (t *rejecting) Consumer() <-chan raft.RPC { return t.consumer }

func (t *rejecting) run() {
	for {
		select {
		case rpc := <-t.memberTransport.Consumer():
			a, ok := rpc.Command.(*raft.AppendEntriesRequest)
			if ok && len(a.Entries) > 0 && t.armed.CompareAndSwap(true, false) {
				rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: a.RPCHeader, Term: a.Term, LastLog: a.PrevLogEntry, NoRetryBackoff: true}, nil)
				continue
			}
			t.consumer <- rpc
		case <-t.done:
			return
		}
	}
}

// streamGroup is a group of Raft members that use the transport of FastQueue.
type streamGroup struct {
	raftGroup
	transports []*retryingTransport
	rejecting  []*rejecting
	stores     []*raft.InmemStore
}

func onStreams(t *testing.T, test func(*streamGroup)) {
	synctest.Test(t, func(t *testing.T) {
		all := streams{}
		var servers []raft.Server
		for i := range 3 {
			address := raft.ServerAddress(fmt.Sprint("m", i))
			all[address] = &stream{address: address, all: all, dialled: make(chan net.Conn), closed: make(chan struct{})}
			servers = append(servers, raft.Server{ID: raft.ServerID(address), Address: address})
		}
		g := &streamGroup{raftGroup: raftGroup{t: t}}
		for _, s := range servers {
			r := &rejecting{
				memberTransport: newRaftTransport(all[s.Address], raftTimeout, hclog.NewNullLogger()), consumer: make(chan raft.RPC), done: make(chan struct{}),
			}
			go r.run()
			wire := newSteadyTransport(r)
			store := raft.NewInmemStore()
			g.start(s.ID, servers, store, wire)
			g.transports, g.rejecting, g.stores = append(g.transports, wire), append(g.rejecting, r), append(g.stores, store)
		}
		defer func() {
			g.shutDown()
			for _, r := range g.rejecting {
				close(r.done)
				if err := r.Close(); err != nil {
					t.Error(err)
				}
			}
			synctest.Wait()
			all.end()
		}()
		test(g)
	})
}

// With several requests in flight, one rejected AppendEntries can stop replication to a follower
// forever (raft#611, raft#612). FastQueue's transport has one request in flight.
func TestFollowerCatchesUpAfterRejectedAppend(t *testing.T) {
	onStreams(t, func(g *streamGroup) {
		leader := g.leader()
		follower := (leader + 1) % 3
		g.apply(leader, 50)
		for round := range 20 { // with two requests in flight, about one round in ten hangs
			g.rejecting[follower].armed.Store(true)
			g.apply(leader, 50)
			time.Sleep(time.Minute)
			if g.rejecting[follower].armed.Load() {
				t.Fatal("nothing was rejected: the test has lost its point")
			}
			if want, got := g.fsms[leader].applied.Load(), g.fsms[follower].applied.Load(); got != want {
				t.Fatalf("round %d: a minute after the rejection the follower has applied %d of %d", round, got, want)
			}
		}
	})
}

// Raft handles heartbeats outside its main loop. The heartbeat of a new leader must not make the
// old leader append its next entry under the new term (raft#695).
func TestHeartbeatDoesNotChangeTermOfEntries(t *testing.T) {
	onStreams(t, func(g *streamGroup) {
		leader := g.leader()
		g.apply(leader, 1)
		old, next := g.rafts[leader], g.transports[(leader+1)%3]
		term := old.CurrentTerm()
		address := next.LocalAddr()
		heartbeat := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(address), Addr: []byte(address)}, Term: term + 1,
		}
		to := g.transports[leader].LocalAddr()
		if err := next.memberTransport.AppendEntries(raft.ServerID(to), to, heartbeat, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		before := old.LastIndex()
		old.Apply(nil, time.Second)
		for old.LastIndex() == before {
			time.Sleep(time.Millisecond)
		}
		var entry raft.Log
		if err := g.stores[leader].GetLog(before+1, &entry); err != nil || entry.Term != term {
			t.Errorf("the leader of term %d appended entry %d under term %d, %v", term, entry.Index, entry.Term, err)
		}
	})
}
