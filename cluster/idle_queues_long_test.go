//go:build long

package cluster

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestIdleTimeStartsAgain(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.lead(0)
		c.createTemporary("q")
		time.Sleep(idleTime - 2*time.Second)
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: "q"}}})
		c.createTemporary("q") // with another queue of the same name
		time.Sleep(idleTime - 2*time.Second)
		c.lead(1) // with another leader
		time.Sleep(idleTime - 2*time.Second)
		c.lead(0) // and with the next term of the first one
		c.wantDeletedBetween("q", idleTime, idleAtLatest)
	})
}

// The workers of a node that was down need time to connect again.
func TestOutageOfANodeDeletesNoTemporaryQueue(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		const grace = time.Minute
		c.lead(0)
		c.serveWorker(1)
		c.createTemporary("q")
		time.Sleep(idleAtLatest)
		c.crash(1)
		time.Sleep(idleAtLatest)
		c.restart(1)
		time.Sleep(idleTime / 2)
		c.serveWorker(1)
		time.Sleep(idleTime / 2)
		c.crash(1)
		c.wantDeletedBetween("q", idleTime+grace, idleAtLatest+grace+aliveTimeout)
	})
}
