package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

var largeBody = incompressible(50_000)

func largeOperation(number int) *fsmpb.Operation {
	body := fmt.Sprint(number) + " " + largeBody
	return &fsmpb.Operation{Number: uint64(number), Send: sendCommand("q", body).GetSendMessage().Messages[0]}
}

// The leader applies a probe that finds room, and fails before its response arrives.
func TestProbedSendsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.lead(0)
		<-c.merge(1, "client", largeOperation(0), testDeadline) // the queue is missing
		c.createQueue(0, "q")
		c.network.hold(address(0), address(1), true)
		before := c.nodes[0].FSM().Applied()
		var parts []<-chan partResult
		for number := 1; number <= 15; number++ {
			parts = append(parts, c.merge(1, "client", largeOperation(number), testDeadline))
		}
		eventually(c.t, "the probe", func() bool { return c.nodes[0].FSM().Applied() > before })
		if ready, _ := c.nodes[0].FSM().ReadyMessages("q"); ready > 0 {
			c.t.Fatal("the first command was no probe")
		}
		c.crash(0)
		for _, part := range parts {
			if r := <-part; r.err != nil || r.results[0].Error != nil {
				c.t.Fatalf("a send has the result %+v", r)
			}
		}
		bodies := strings.ReplaceAll(strings.Join(c.receive(1, "q", 100, 0), ""), largeBody, "")
		if got := strings.Fields(bodies); !slices.Equal(got, numbersUpTo(15)) {
			c.t.Errorf("the queue has %q", got)
		}
	})
}
