package systemtest

import (
	"net/http"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/torture/load"
)

const loadWorkers = 64

// testLoad runs clients that send, receive and delete messages on all nodes.
type testLoad struct {
	*load.Load
	t *testing.T
	c *testCluster
}

// startLoad makes a queue and starts the workers.
func startLoad(c *testCluster) *testLoad {
	c.t.Helper()
	return startLoadThrough(c, nil)
}

// startLoadThrough is startLoad with clients of the caller.
func startLoadThrough(c *testCluster, clientOf func(worker int, base http.RoundTripper) (*client.Client, error)) *testLoad {
	c.t.Helper()
	real, err := load.Start(c.t.Context(), c.Cluster, load.Options{Seed: 1, Plain: loadWorkers, Clients: clientOf, Logf: c.t.Logf})
	must(c.t, err)
	c.t.Cleanup(real.Stop)
	return &testLoad{real, c.t, c}
}

// finish stops the workers, drains the queue and checks the history.
func (l *testLoad) finish() {
	l.t.Helper()
	must(l.t, l.Finish(l.t.Context()))
	findings, undecided := l.History().Findings()
	for _, broken := range findings {
		l.t.Error(broken)
	}
	if len(undecided) > 0 {
		l.t.Errorf("undecided: %q", undecided)
	}
}

// waitAcknowledged waits for a number of further confirmed sends and deletes.
func (l *testLoad) waitAcknowledged(sends, deletes int) {
	l.t.Helper()
	must(l.t, l.WaitAcknowledged(l.t.Context(), sends, deletes))
}

// waitWriteAfter waits for a confirmed send that began after a time.
func (l *testLoad) waitWriteAfter(after time.Time) {
	l.t.Helper()
	must(l.t, l.WaitWriteAfter(l.t.Context(), after))
}
