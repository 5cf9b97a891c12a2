package fault

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/cmd/torture/damage"
	"github.com/fastqueue/fastqueue/cmd/torture/faultfs"
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

const (
	slowRead = 100 * time.Millisecond
	// slowReadBatches make a backlog of 24 MB, which the workers cannot drain within probeWindow.
	slowReadBatches = 60
	slowReadWorkers = 4
)

// slowReads makes the reads of one node slow, while workers at a follower drain a backlog that is
// in no cache. Sends to another queue need none of these reads, so they must stay fast. Only a
// leader reads bodies for receives, so a slow follower sends a backup instead. Workers would then
// use all CPUs, and delay the sends without any fault.
type slowReads struct {
	diskFault
	leader bool
}

// Inject implements Fault.
func (f slowReads) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	return s.withLatencyProbe(ctx, func(probe *latencyProbe) (Evidence, error) {
		e, err := s.inject(ctx, func() error { return nil })
		if err != nil {
			return e, err
		}
		var last coldDrain
		measure := func() (_ time.Duration, err error) {
			last, err = f.drain(ctx, s, probe, &e)
			return last.median, err
		}
		measureWithout := func() time.Duration { return probe.measureSettled(ctx) }
		err = awaitRecovery(&e, probe.usual, measure, measureWithout)
		e.Details = fmt.Sprintf("%d reads of %s took another %s, and %d cold messages arrived; %s",
			last.reads, last.node, probe.diskDelay(slowRead), last.received, e.Details)
		e.Effective = e.Effective && last.isEffective
		return e, err
	})
}

// coldDrain is one measurement of the latency under slow reads.
type coldDrain struct {
	node     string
	median   time.Duration
	reads    int64
	received int
	// isEffective says that the node waited for its disk until the end of the measurement.
	isEffective bool
}

// drain uses a new backlog, because the node caches the bodies that it has read.
func (f slowReads) drain(
	ctx context.Context, s *Scene, probe *latencyProbe, e *Evidence,
) (d coldDrain, err error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return d, err
	}
	follower := s.Cluster.Others(leader)[0]
	slow := follower
	if f.leader {
		slow = leader
	}
	release := sync.OnceFunc(s.Load.Hold()) // beside the load, each batch can take a second
	defer release()
	backlog, err := s.fillColdBacklog(ctx, follower, slowReadBatches)
	if err != nil {
		return d, err
	}
	if err := emptyCaches(ctx, slow); err != nil {
		return d, err
	}
	delay := probe.diskDelay(slowRead)
	injected := f.of[slow].Inject(faultfs.Fault{Op: faultfs.Read, Delay: delay})
	defer injected.Lift()

	var readers sync.WaitGroup
	var isOver, hasRunDry atomic.Bool
	errs := make([]error, slowReadWorkers)
	if f.leader {
		for i := range slowReadWorkers {
			readers.Go(func() {
				for left := 1; left > 0 && !isOver.Load(); {
					left, errs[i] = backlog.receive(ctx)
					if isUnavailable(errs[i]) { // a hundred slow reads take longer than a request may
						left, errs[i] = 1, nil
					}
				}
				hasRunDry.Store(true)
			})
		}
	} else {
		readers.Go(func() {
			errs[0] = flushState(ctx, slow)
			hasRunDry.Store(true)
		})
	}
	median := probe.sendThroughAll(ctx)
	d = coldDrain{node: slow.Name, median: median}
	d.reads, d.received = injected.Hits(), backlog.count()
	d.isEffective = time.Duration(d.reads)*delay >= probeWindow*2/3 && !hasRunDry.Load()
	release()
	released := time.Now()
	outageErr := s.outageFrom(ctx, e, f.maxOutage, released, released) // the reads are still slow
	isOver.Store(true)
	injected.Lift()
	readers.Wait()
	leaderNow, err := s.Cluster.WaitLeader(ctx)
	d.isEffective = d.isEffective && leaderNow == leader
	return d, errors.Join(err, outageErr, errors.Join(errs...), backlog.delete(ctx))
}

// emptyCaches moves a node's new messages from its memory to its tables, and drops the tables from
// the page cache.
func emptyCaches(ctx context.Context, n *nodes.Node) error {
	if err := flushState(ctx, n); err != nil {
		return err
	}
	tables, err := damage.Tables(n.DataDir)
	if err != nil {
		return err
	}
	for _, path := range tables {
		// A compaction can delete a table at any time.
		if err := faultfs.DropCache(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
