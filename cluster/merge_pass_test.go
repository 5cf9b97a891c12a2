package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
)

// The followers get nothing, so the leader has the commands of both clients when it fails.
func TestSendPassesAnotherClientAndKeepsItsOwnOrder(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		t := c.t
		c.createQueue(0, "q")
		c.lead(0)
		c.network.hold(address(0), address(1), true)
		c.network.hold(address(0), address(2), true)
		var parts []<-chan partResult
		for number, session := range []string{"first", "second", "second", "second"} {
			parts = append(parts, c.merge(1, session, sendOperation(number+1), testDeadline))
			synctest.Wait()
		}
		if pending := c.nodes[0].replica.Load().Leadership().Pending(); pending != 2 {
			t.Errorf("the leader has %d commands, want one of each client", pending)
		}
		c.crash(0)
		for i, part := range parts {
			if r := <-part; r.err != nil || r.results[0].Error != nil {
				t.Fatalf("send %d has the result %+v", i+1, r)
			}
		}
		got := slices.DeleteFunc(c.receive(1, "q", 10, 0), func(body string) bool { return body == "1" })
		if !slices.Equal(got, []string{"2", "3", "4"}) {
			t.Errorf("the queue has the sends of the second client as %q", got)
		}
	})
}
