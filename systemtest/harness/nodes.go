package harness

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// NewNodes prepares a cluster without starting it. The end of the test stops the nodes, and shows
// their output if the test has failed. Unlike those of a Cluster, its methods return their errors,
// so subtests can share it.
func NewNodes(t testing.TB, binary string, size int, flags ...string) *nodes.Cluster {
	t.Helper()
	c, err := nodes.New(binary, t.TempDir(), size, flags...)
	Must(t, err)
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		for _, node := range c.All() {
			if p := node.Process(); p != nil {
				showWhenFailed(t, p)
			}
		}
	})
	return c
}

// StartNodes is NewNodes, but also starts the nodes and waits until all of them are voters.
func StartNodes(t testing.TB, binary string, size int, flags ...string) *nodes.Cluster {
	t.Helper()
	c := NewNodes(t, binary, size, flags...)
	Must(t, c.Open(t.Context()))
	return c
}

// AdminClient returns a client of the admin that opens no stream, and retries through an election.
func AdminClient(t testing.TB, c *nodes.Cluster) *client.Client {
	t.Helper()
	return NewClient(t, c, client.Config{
		URLs: c.URLs(0), Token: c.Token(), RetryTimeout: nodes.Timeout, Protocol: client.OnlyHTTP,
	})
}

// StartBenchCluster returns a cluster with the queue "jobs".
func StartBenchCluster(b *testing.B, size int) *nodes.Cluster {
	c := StartNodes(b, Program(b), size)
	Must(b, c.CreateQueue(b.Context(), "jobs", client.QueueSettings{}))
	return c
}

// NewClient returns a client of a cluster.
func NewClient(t testing.TB, c *nodes.Cluster, config client.Config) *client.Client {
	t.Helper()
	api, err := c.NewClient(config)
	Must(t, err)
	return api
}
