package load

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TakeInventory records all messages of the shared queues, and returns their number. api uses a
// cluster without other clients: the cluster of the load after the workers have stopped, or one that
// was restored. inventory has the time of that state. TakeInventory waits until all leases and
// delays have expired, because messages that change their state can be missing in a list. It also reads results,
// and the jobs with steps of a backup.
func (l *Load) TakeInventory(ctx context.Context, api *client.Client, inventory history.Inventory) (messages int, err error) {
	at := inventory.Span
	if err := nodes.Until(ctx, nodes.Timeout, "all tasks have ended", func() error { return l.endTasks(ctx, api) }); err != nil {
		return 0, err
	}
	if api != l.allNodes {
		if err := l.readRestoredFlows(ctx, api, at); err != nil {
			return 0, err
		}
	}
	inventory.Messages = map[string][]history.Listed{}
	for _, queue := range l.sharedQueues() {
		err := nodes.Until(ctx, nodes.Timeout, "all messages are listed", func() (err error) {
			inventory.Messages[queue], err = l.list(ctx, api, queue)
			return err
		})
		if err != nil {
			return 0, err
		}
		messages += len(inventory.Messages[queue])
	}
	l.history.AddInventory(&inventory)
	return messages, l.readResults(ctx, api, at)
}

func (l *Load) list(ctx context.Context, api *client.Client, queue string) (messages []history.Listed, err error) {
	before, err := api.Queue(ctx, queue)
	if err != nil {
		return nil, err
	}
	if before.Leased+before.Delayed > 0 {
		return nil, fmt.Errorf("%s has %d leased and %d delayed messages", queue, before.Leased, before.Delayed)
	}
	states := map[client.State]int64{}
	for m, err := range api.Peek(ctx, queue, client.Filter{}) {
		if err != nil {
			return nil, err
		}
		states[m.State]++
		messages = append(messages, history.Listed{MessageID: m.MessageID, Body: m.Body, Dead: m.State == client.Dead})
	}
	if states[client.Ready] != before.Ready || states[client.Dead] != before.Dead {
		return nil, fmt.Errorf("%s has %d ready and %d dead messages, but the list has %v", queue, before.Ready, before.Dead, states)
	}
	l.o.Logf("%s has %d ready and %d dead messages", queue, before.Ready, before.Dead)
	return messages, nil
}
