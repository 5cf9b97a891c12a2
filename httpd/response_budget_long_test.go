//go:build long

package httpd

import (
	"net"
	"runtime"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// released counts the messages that were returned.
func (a *testAPI) released() int {
	a.node.mu.Lock()
	defer a.node.mu.Unlock()
	n := 0
	for _, c := range a.node.commands {
		n += len(c.GetReturnMessage().GetReturns())
	}
	return n
}

func heapInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// A hundred connections ask for 6 MiB each and read nothing.
func TestMemoryForUnreadResponsesIsLimited(t *testing.T) {
	const budget = 32 << 20
	a := listening(t, Limits{ResponseBytes: budget})
	a.store(strings.Repeat("\x01", limits.MaxMessageBytes))
	before := heapInUse()
	conns := make([]net.Conn, 100)
	for i := range conns {
		conns[i] = a.unread()
	}
	const inProgress = budget / 4 * 3 / (9 << 20) // the JSON, a quarter more, and the message
	a.until("98 requests are rejected and their messages returned", func() bool { return a.released() == len(conns)-inProgress })
	if held, now := a.held(), heapInUse(); held > budget || held < 6<<20*inProgress || now > before+2*budget {
		t.Errorf("%d responses hold %d bytes, the heap grew from %d to %d", inProgress, held, before, now)
	}
	a.must("GET", "/v1/queues", "") // other requests still work
	full := a.expectError(a.do("POST", "/v1/queue/q", receiveAgain), 503, cluster.CodeOverloaded)
	if full.text("outcome") != apierror.OutcomeNotApplied || full.header.Get("Retry-After") == "" {
		t.Errorf("rejected: %v %s", full.header, full.body)
	}
	for _, conn := range conns {
		if err := conn.Close(); err != nil {
			t.Fatal(err)
		}
	}
	a.until("nothing is held", func() bool { return a.held() == 0 })
	if got := a.must("POST", "/v1/queue/q", receiveAgain); len(got.body) < 6*limits.MaxMessageBytes {
		t.Errorf("the response has %d bytes", len(got.body))
	}
	if held := a.held(); held != 0 {
		t.Errorf("%d bytes are held by nobody", held)
	}
}
