package load

import (
	"context"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	// The length of backlogQueue rises and falls between these limits.
	shortestBacklog, longestBacklog = 300, 1_000
	// backlogBatch is larger than a block of the store.
	backlogBatch = 100
	// backlogPause keeps these batches from making up most of the load.
	backlogPause = 100 * time.Millisecond
)

// backlog keeps messages waiting until the nodes have written them to disk in blocks, so that they are part of restarts, snapshots
// and backups. Priorities, groups and expired leases make holes in these blocks.
type backlog struct {
	*worker
	length    int // an estimate, because requests can fail
	shrinking bool
}

func (b *backlog) step(ctx context.Context) {
	if b.shrinking {
		b.consume(ctx)
	} else {
		b.sendBatch(ctx, backlogQueue, backlogBatch)
		b.length += backlogBatch
	}
	b.shrinking = b.length >= longestBacklog || b.shrinking && b.length > shortestBacklog
	nodes.Pause(ctx, backlogPause)
}

// consume receives a batch, deletes most of it, and lets the other leases expire.
func (b *backlog) consume(ctx context.Context) {
	got, ok := b.tryReceive(ctx, backlogQueue, receiveOptions{max: 1 + b.random.IntN(2*backlogBatch), lease: Lease})
	if ok && len(got) == 0 {
		b.length = 0
	}
	done := slices.DeleteFunc(slices.Clone(got), func(*history.Delivery) bool { return b.random.IntN(10) == 0 })
	if len(done) > 0 {
		b.deleteBatch(ctx, done)
		b.length -= len(done)
	}
}
