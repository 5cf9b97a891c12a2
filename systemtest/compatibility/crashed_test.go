//go:build system

package compatibility

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The release of level 2 can leave a timer of a deleted queue behind. It panics when the timer is due, and again at each start.
func TestSystemDirectoryThatCrashesItsRelease(t *testing.T) {
	t.Parallel()
	skipUnlessFull(t, release.Level2)
	eachLogStore(t, func(t *testing.T, logStore string) {
		today := harness.Program(t)
		c := startReleased(t, release.Level2, 1, "--log-store="+logStore)
		n, s := c.Nodes[0], c.newStock("other")
		before := c.stockContents()
		// A busy machine can miss the moment.
		if !slices.ContainsFunc([]string{"mail-1", "mail-2", "mail-3"}, func(queue string) bool {
			c.orphanTimer(queue)
			return c.panics(n)
		}) {
			t.Fatal("the release has not crashed")
		}
		for range 2 {
			if must(t, n.Start()); !c.panics(n) {
				t.Fatal("the release has not crashed again")
			}
		}

		c.shortenLevelDelay()
		c.start(today, n)
		c.waitLevel(fsm.MaxLevel)
		c.requireContents("after the upgrade", before)
		c.kill(n)
		c.start(today, n)
		s.use()
		c.stop(n)
	})
}

// orphanTimer lets a set send a delayed message while more messages are due than one turn handles. Then it deletes the queue.
func (c *cluster) orphanTimer(queue string) {
	const due, delay = 150, 5 * time.Second
	t, api := c.t, c.admin()
	ctx, cancel := context.WithTimeout(t.Context(), nodes.Timeout)
	defer cancel()
	get(api.CreateQueue(ctx, queue, client.QueueSettings{MaxLength: due + 1}))(t)
	get(api.CreateSet(ctx, queue, client.SetSettings{Queue: queue, Message: &client.Message{Body: "summary", Delay: delay}}))(t)
	get(api.Send(ctx, queue, client.Message{Body: "later", Delay: delay}))(t)
	get(api.SendBatch(ctx, queue, slices.Repeat([]client.Message{{Body: "soon", Delay: time.Second}}, due)))(t)
	get(api.SealSet(ctx, queue))(t) // the queue is full, so the set tries again later
	get(api.UpdateQueue(ctx, queue, client.QueueUpdate{MaxLength: new(int64(2 * due))}))(t)
	must(t, c.Nodes[0].Pause())
	nodes.Pause(ctx, 1500*time.Millisecond) // until the messages and the set are due in the same entry
	must(t, c.Nodes[0].Resume())
	get(api.WaitForSet(ctx, queue, nil))(t)
	must(t, api.DeleteQueue(ctx, queue))
}

// panics waits for the end of a node, and reports whether a panic has caused it.
func (c *cluster) panics(n *nodes.Node) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), nodes.Timeout)
	defer cancel()
	_, err := n.Process().Wait(ctx)
	return err == nil && strings.Contains(n.Process().Output(), "panic")
}
