package clienttest

import (
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// workers has the *[]string of queues of each running worker as a key, and its *Node as the value.
var workers sync.Map

// expectWorker makes Advance wait for a worker that is about to start. Call forget when it ends.
func (n *Node) expectWorker(queues ...string) (forget func()) {
	workers.Store(&queues, n)
	return func() { workers.Delete(&queues) }
}

// Advance skips time, and lets the workers finish at each timer and schedule on the way. It returns
// the node's new time. The test fails after 30 seconds; Client.Advance takes another timeout.
func (n *Node) Advance(t testing.TB, d time.Duration) time.Time {
	t.Helper()
	var o client.AdvanceOptions
	for queues, node := range workers.Range {
		if node == n {
			o.Workers = append(o.Workers, *queues.(*[]string)...)
		}
	}
	now, err := n.Client.Advance(t.Context(), d, o)
	if err != nil {
		t.Fatalf("clienttest: advance: %v", err)
	}
	return now
}
