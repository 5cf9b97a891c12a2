//go:build long

package cluster

import (
	"sync"
	"testing"
)

// These tests cover rare moments that the other tests of the package do not reach.

// Each worker receives after its own send was acknowledged, so every receive must return a message.
// The leader must not count a receive twice while its response is on the way.
func TestReceiveFindsAcknowledgedMessage(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	c.createQueue(0, "q")
	var workers sync.WaitGroup
	for w := range 32 {
		workers.Go(func() {
			for range 25 {
				c.send(w%3, "q", "job")
				if got := c.receive(w%3, "q", 1, 0); len(got) != 1 {
					t.Errorf("received %q after a send was acknowledged", got)
				}
			}
		})
	}
	workers.Wait()
}
