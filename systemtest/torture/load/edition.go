package load

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// editionLevel is the cluster level of the setting edition.
const editionLevel = 6

// editionPause is the maximum time between two changes of an edition.
const editionPause = 2 * time.Second

// changeEditions moves the queues of workflows between the editions while they have jobs. Their
// checks hold in both. All these queues have the setting workflow, which edition 2 would imply.
func (w *worker) changeEditions(ctx context.Context) {
	if !w.hasLevel(ctx, editionLevel) {
		nodes.Pause(ctx, time.Second)
		return
	}
	s := &shop{workflow: true}
	for _, name := range []string{
		purchasesQueue, servicesQueue, sagasQueue,
		s.queue(ordersQueue), s.queue(parkedOrdersQueue), s.queue(itemsQueue),
	} {
		update := client.QueueUpdate{Edition: new(1 + w.random.Int64N(2))}
		codes := expected{client.CodeQueueNotFound: true} // its owner has not created it yet
		w.confirms(ctx, "change the edition of "+name, codes, func(ctx context.Context) error {
			_, err := w.allNodes.UpdateQueue(ctx, name, update)
			return err
		})
	}
	nodes.Pause(ctx, w.upTo(editionPause))
}
