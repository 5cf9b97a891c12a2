package harness

import (
	"net/http"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
)

const loadWorkers = 64

// Load runs clients that send, receive and delete messages on all nodes.
type Load struct {
	*load.Load
	T       *testing.T
	Cluster *Cluster
}

// StartLoad makes a queue and starts the workers.
func StartLoad(c *Cluster) *Load {
	c.T.Helper()
	return StartLoadThrough(c, nil)
}

// StartLoadThrough is startLoad with clients of the caller.
func StartLoadThrough(c *Cluster, clientOf func(worker int, base http.RoundTripper) (*client.Client, error)) *Load {
	c.T.Helper()
	real, err := load.Start(c.T.Context(), c.Cluster, load.Options{Seed: 1, Plain: loadWorkers, Clients: clientOf, Logf: c.T.Logf})
	Must(c.T, err)
	c.T.Cleanup(real.Stop)
	return &Load{real, c.T, c}
}

// MustFinish stops the workers, drains the queue and checks the history.
func (l *Load) MustFinish() {
	l.T.Helper()
	Must(l.T, l.Finish(l.T.Context()))
	findings, undecided := l.History().Findings()
	for _, broken := range findings {
		l.T.Error(broken)
	}
	if len(undecided) > 0 {
		l.T.Errorf("undecided: %q", undecided)
	}
}

// MustWaitAcknowledged waits for a number of further confirmed sends and deletes.
func (l *Load) MustWaitAcknowledged(sends, deletes int) {
	l.T.Helper()
	Must(l.T, l.WaitAcknowledged(l.T.Context(), sends, deletes))
}

// MustWaitWriteAfter waits for a confirmed send that began after a time.
func (l *Load) MustWaitWriteAfter(after time.Time) {
	l.T.Helper()
	Must(l.T, l.WaitWriteAfter(l.T.Context(), after))
}
