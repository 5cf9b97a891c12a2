package transport

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestSlowBodiesDelayNoOtherResponse(t *testing.T) {
	const receives = 40
	var handled, reading atomic.Int64
	disk, cancel := context.WithCancel(t.Context())
	defer cancel()
	handle := func(_ context.Context, _ string, req *clusterpb.Request, respond func(*clusterpb.Response)) {
		response := echoOf(req)
		if req.GetReceive() != nil {
			response.Result = &clusterpb.Response_Receive{Receive: &fsmpb.Result{}}
		}
		respond(response)
		handled.Add(1)
	}
	d := newDirectory()
	memberPort(t, d, "b", Options{Handler: handlerFunc(handle), Complete: func(*clusterpb.Response) {
		reading.Add(1)
		<-disk.Done()
	}})
	a, ctx := memberPort(t, d, "a", Options{}), contextFor(t)
	results := make(chan error, receives)
	for range receives {
		go func() {
			_, err := a.Call(ctx, idOf("b"), &clusterpb.Request{Op: &clusterpb.Request_Receive{Receive: &clusterpb.Receive{}}})
			results <- err
		}()
	}
	eventually(t, "the receives wait for the disk", func() bool { return handled.Load() == receives && reading.Load() > 0 })
	if _, err := a.Call(ctx, idOf("b"), propose("send")); err != nil {
		t.Fatalf("a send waits for the bodies of receives: %v", err)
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
