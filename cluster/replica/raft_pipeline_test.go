package replica

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// Raft reads no response after a rejection, and cannot close a pipeline while it sends (raft#612).
func TestRejectionFreesTheSenderOfAFullPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1)
		defer g.shutDown()
		leader, follower := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, follower) }()
		wire := newSteadyTransport(g.wires[0])
		wire.raft.Store(g.rafts[0])
		wire.isDistant = func() bool { return true }
		wire.connect = func(raft.ServerAddress) (*transport.FrameConn, error) {
			return transport.NewFrameConn(leader, maxAppendFrame), nil
		}
		p, err := wire.AppendEntriesPipeline("n1", "n1")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		sent := make(chan error, pipelineDepth+1)
		go func() {
			for i := range uint64(pipelineDepth + 1) {
				request := &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 10 + i}}}
				_, err := p.AppendEntries(request, nil)
				sent <- err
			}
		}()
		for range pipelineDepth {
			if err := <-sent; err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		rejection := encodeAppendResponse(raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: 1}})
		if err := transport.NewFrameConn(follower, maxAppendFrame).Send(rejection); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if len(sent) == 0 || len(p.Consumer()) == 0 {
			t.Fatal("the sender still waits, or Raft does not get the rejection")
		}
		if err := <-sent; !errors.Is(err, raft.ErrPipelineShutdown) {
			t.Errorf("the last request has the error %v", err)
		}
	})
}
