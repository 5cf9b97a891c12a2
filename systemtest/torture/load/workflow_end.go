package load

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// stuckAfter is how long no job must change in a healthy cluster, before the open ones count as stuck.
const stuckAfter = 30 * time.Second

// finishFlows runs all jobs with steps to their end, after the workers have stopped.
func (l *Load) finishFlows(ctx context.Context) {
	if len(l.flows) == 0 {
		return
	}
	var workers, owners sync.WaitGroup
	defer workers.Wait()
	working, stop := context.WithCancel(ctx)
	defer stop()
	for i := range l.o.Steps {
		w := &worker{Load: l, number: i, random: rand.New(rand.NewPCG(l.o.Seed, uint64(i)))}
		w.step = func(ctx context.Context) { w.runSteps(ctx, false, flowHandlers) }
		workers.Go(func() { w.work(working) })
	}
	for _, o := range l.owners {
		owners.Go(func() { o.finish(ctx) })
	}
	for _, o := range l.shopOwners {
		steps, late := o.fork(), o.fork()
		steps.step = withShop(o.shop, func(ctx context.Context) {
			steps.runSteps(ctx, false, o.shop.handlers)
		})
		late.step = withShop(o.shop, func(ctx context.Context) { late.runLateItems(ctx, o.shop) })
		workers.Go(func() { steps.work(working) })
		workers.Go(func() { late.work(working) })
		owners.Go(func() { o.finish(ctx) })
	}
	owners.Wait()
}

// finish helps the open jobs until they have ended. It purges the children that would need a minute to expire.
func (o *owner) finish(ctx context.Context) {
	progress := func() (n int) { // without signals, which a stuck job can get again and again
		for _, f := range o.open {
			for _, e := range f.last.Steps {
				if e.Kind != client.KindSignal {
					n++
				}
			}
		}
		return n
	}
	for changed := time.Now(); len(o.open) > 0 && time.Since(changed) < stuckAfter && ctx.Err() == nil; {
		before := progress()
		o.visitAll(ctx, func(ctx context.Context, f *flow) {
			if waitsFor(f.last, client.KindCall) && f.childQueue == expiringPartsQueue {
				o.command(ctx, "purge children", purgeQueue(expiringPartsQueue))
			}
		})
		if progress() != before {
			changed = time.Now()
		}
		nodes.Pause(ctx, resultPause)
	}
	o.reportStuck(ctx)
}

// reportStuck records a last look at each job that has not ended.
func (o *owner) reportStuck(ctx context.Context) {
	for _, f := range o.open {
		start := time.Now()
		if job, err := findFlow(ctx, o.allNodes, f); err == nil {
			o.history.AddStepLook(f.id, &history.StepLook{Span: history.Span{Start: start, End: time.Now()}, Job: job, Stuck: true})
		} else if ctx.Err() == nil {
			o.history.AddFinding(history.Unexpected, err.Error())
		}
	}
}

// findFlow returns a job of a healthy cluster, or nil. A single search can miss a job that becomes dead during it.
func findFlow(ctx context.Context, api *client.Client, f *flow) (job *client.Peeked, err error) {
	for i := 0; i < 2 && job == nil && err == nil; i++ {
		err = nodes.Until(ctx, nodes.Timeout, "a job with steps is read", func() (err error) {
			job, err = peekFlow(ctx, api, f, f.queues[0])
			return err
		})
	}
	return job, err
}

// readRestoredFlows records the newest and all open jobs of a cluster that was restored from a backup of the time at.
// It purges all children first, so that their parents must wake.
func (l *Load) readRestoredFlows(ctx context.Context, api *client.Client, at history.Span) error {
	l.mu.Lock()
	flows := slices.DeleteFunc(slices.Clone(l.flows), func(f *flow) bool { return !f.sent.Before(at.Start) })
	l.mu.Unlock()
	if len(flows) == 0 {
		return nil
	}
	for _, queue := range []string{partsQueue, movedPartsQueue, purgedPartsQueue, expiringPartsQueue} {
		if _, err := api.PurgeQueue(ctx, queue, client.Force(true)); err != nil {
			return err
		}
	}
	deadline := time.Now().Add(stuckAfter)
	for i, f := range flows {
		if f.ended.Load() && i < len(flows)-finalLooks {
			continue
		}
		job, err := findFlow(ctx, api, f)
		for err == nil && job != nil && waitsFor(*job, client.KindCall) && time.Now().Before(deadline) {
			nodes.Pause(ctx, resultPause)
			job, err = findFlow(ctx, api, f)
		}
		if err != nil {
			return err
		}
		look := &history.StepLook{Span: history.Span{Start: at.Start, End: time.Now()}, Job: job, Restored: true}
		look.Stuck = job != nil && waitsFor(*job, client.KindCall)
		l.history.AddStepLook(f.id, look)
	}
	return nil
}
