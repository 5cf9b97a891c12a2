//go:build long

package cluster

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestDeleteThatMakesRoomIsNeverPatient(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*fsmpb.QueueSettings){
		"FIFO":    func(s *fsmpb.QueueSettings) { s.Fifo = 1 },
		"limited": func(s *fsmpb.QueueSettings) { s.MaxLeased = 5 },
		"short":   func(s *fsmpb.QueueSettings) { s.MaxLength = 5 },
	} {
		virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
			create := createQueueCommand("q")
			change(create.GetCreateQueue().Settings)
			c.propose(0, create)
			c.lead(0)
			if took := c.deletePatiently(1, c.leaseKnownJob())(); took != 0 {
				c.t.Errorf("in a %s queue, a delete waits for %s", name, took)
			}
		})
	}
}
