package transport

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func deliveryFrom(queue uint64) *clusterpb.Response_Receive {
	received := &fsmpb.ReceiveResult{Queue: queue, Deliveries: []*fsmpb.Delivery{{Number: 1}}}
	return &clusterpb.Response_Receive{Receive: &fsmpb.Result{Value: &fsmpb.Result_Receive{Receive: received}}}
}

func TestSlowBodiesDelayNoOtherResponse(t *testing.T) {
	const receives, coldQueue, otherQueue = 40, 1, 2
	receiveFrom := func(queue int64) *clusterpb.Request {
		return &clusterpb.Request{Op: &clusterpb.Request_Receive{Receive: &clusterpb.Receive{WaitMs: queue}}}
	}
	var handled, reading atomic.Int64
	disk, cancel := context.WithCancel(t.Context())
	defer cancel()
	handle := func(_ context.Context, _ string, req *clusterpb.Request, respond func(*clusterpb.Response)) {
		response := echoOf(req)
		if req.GetReceive() != nil {
			response.Result = deliveryFrom(uint64(req.GetReceive().WaitMs))
		}
		respond(response)
		handled.Add(1)
	}
	d := newDirectory()
	memberPort(t, d, "b", Options{Handler: handlerFunc(handle), Complete: func(r *clusterpb.Response) {
		if r.GetReceive().GetReceive().Queue == coldQueue {
			reading.Add(1)
			<-disk.Done()
		}
	}})
	a, ctx := memberPort(t, d, "a", Options{}), contextFor(t)
	results := make(chan error, receives)
	for range receives {
		go func() {
			_, err := a.Call(ctx, idOf("b"), receiveFrom(coldQueue))
			results <- err
		}()
	}
	eventually(t, "the receives wait for the disk", func() bool { return handled.Load() == receives && reading.Load() > 0 })
	if _, err := a.Call(ctx, idOf("b"), propose("send")); err != nil {
		t.Fatalf("a send waits for the bodies of receives: %v", err)
	}
	if _, err := a.Call(ctx, idOf("b"), receiveFrom(otherQueue)); err != nil {
		t.Fatalf("a receive waits for the bodies of another queue: %v", err)
	}
	if reading.Load() == receives {
		t.Error("all bodies are in memory at once")
	}
	cancel()
	for range receives {
		if err := receive(t, "a receive ends", results); err != nil {
			t.Error(err)
		}
	}
}
