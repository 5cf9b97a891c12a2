package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Finish stops the workers, lists all messages and empties all queues. All nodes must be ready.
func (l *Load) Finish(ctx context.Context) error {
	l.Stop()
	if l.aborted.Err() != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("the last requests of the clients did not end within %s", stopLimit))
	}
	defer l.Stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { l.finishFlows(ctx) })
	others.Go(func() { l.sagaOwner.finish(ctx) })
	others.Go(func() { l.finishTenants(ctx) })
	others.Go(func() { l.pipeline.finish(ctx) })
	others.Go(func() { l.purchaseOwner.finish(ctx) })
	for _, shared := range l.limiters {
		others.Go(func() { shared.finish(ctx) })
	}
	for _, w := range l.customers {
		others.Go(func() { w.finish(ctx) })
	}
	err := l.emptyQueues(ctx)
	if err != nil {
		cancel()
	}
	return err
}

func (l *Load) emptyQueues(ctx context.Context) error {
	now := time.Now()
	if _, err := l.TakeInventory(ctx, l.allNodes, history.Inventory{Span: history.Span{Start: now, End: now}}); err != nil {
		return err
	}
	if err := l.listSchedules(ctx); err != nil {
		return err
	}
	if err := l.liftLimits(ctx); err != nil {
		return err
	}
	if l.o.Sets > 0 {
		if err := l.finishSets(ctx); err != nil {
			return err
		}
	}
	draining, stop := context.WithCancel(ctx)
	defer stop()
	for i := range drainers {
		api, err := l.client(i, client.OnlyHTTP)
		if err != nil {
			return err
		}
		w := &worker{Load: l, number: i, api: api, random: rand.New(rand.NewPCG(l.o.Seed, uint64(i)))}
		l.running.Go(func() { w.drain(draining) })
	}
	return nodes.Until(ctx, drainLimit, "all queues are empty", func() error { return l.isEmpty(ctx) })
}

func (l *Load) isEmpty(ctx context.Context) error {
	queues, err := l.allNodes.Queues(ctx)
	if err != nil {
		return err
	}
	counts := map[string]int64{}
	for _, q := range queues {
		counts[q.Name] = q.MessageCount
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nonEmpty = l.nonEmpty[:0]
	for _, name := range l.queues {
		n, there := counts[name]
		switch {
		case !there:
			return nodes.Permanent(errors.New("the queue " + name + " is missing"))
		case n > 0:
			l.nonEmpty = append(l.nonEmpty, name)
			err = fmt.Errorf("%s contains %d messages", name, n)
		}
	}
	return err
}
