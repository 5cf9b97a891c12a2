package fault

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/damage"
	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	slowRead = 100 * time.Millisecond
	// slowReadBatches make a backlog of 24 MB, which the workers cannot drain within probeWindow.
	slowReadBatches = 60
	slowReadWorkers = 4
)

// slowReads makes the reads of one node slow, while workers at a follower drain a backlog that is
// in no cache. Sends to another queue must become fast while the disk is still slow. They wait behind
// the reads of earlier entries, so a slow leader must hand over.
//
// Only a leader reads bodies for receives, so a slow follower sends a backup instead. Workers would
// then use all CPUs, and delay the sends without any fault.
type slowReads struct {
	diskFault
	leader bool
}

// Inject implements Fault.
func (f slowReads) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	choose := s.follower
	if f.leader {
		choose = s.leaderWithoutBackoff
	}
	n, err := choose(ctx)
	if err != nil {
		return Evidence{}, err
	}
	return s.withLatencyProbe(ctx, func(probe *latencyProbe) (Evidence, error) {
		release := s.Load.Hold() // beside the load, each batch can take a second
		backlog, err := s.fillColdBacklog(ctx, s.Cluster.Others(n)[0], slowReadBatches)
		if err == nil {
			err = emptyCaches(ctx, n)
		}
		release()
		if err != nil {
			return Evidence{}, err
		}
		e, err := f.slowDown(ctx, s, n, probe, backlog)
		return e, errors.Join(err, backlog.delete(ctx))
	})
}

func (f slowReads) slowDown(
	ctx context.Context, s *Scene, n *nodes.Node, probe *latencyProbe, backlog *coldBacklog,
) (Evidence, error) {
	leader, err := s.Cluster.WaitLeader(ctx)
	if err != nil {
		return Evidence{}, err
	}
	delay := probe.diskDelay(slowRead)
	var injected *faultfs.Injected
	e, err := s.inject(ctx, func() error {
		injected = f.of[n].Inject(faultfs.Fault{Op: faultfs.Read, Delay: delay})
		return nil
	})
	if err != nil {
		return e, err
	}
	defer injected.Lift()
	readers := f.startReaders(ctx, n, backlog)

	// A fast result counts only if the node waited for its disk meanwhile, or has handed over.
	var hasWaited bool
	measure := func() (time.Duration, error) {
		before := injected.Hits()
		median := probe.measure(ctx)
		waited := time.Duration(injected.Hits()-before) * delay
		hasWaited = waited >= probeWindow*2/3 && !readers.haveRunDry.Load()
		return median, ctx.Err()
	}
	var outageErr, readErr error
	end := sync.OnceFunc(func() {
		now := time.Now()
		outageErr = s.outageFrom(ctx, &e, f.maxOutage, now, now) // the reads are still slow
		readers.isOver.Store(true)
		injected.Lift()
		readErr = readers.wait()
	})
	err = awaitRecovery(&e, probe.usual, measure, func() time.Duration {
		end()
		return probe.measureSettled(ctx)
	})
	end()
	e.Details = fmt.Sprintf("%d reads of %s took another %s, and %d cold messages arrived; %s",
		injected.Hits(), n.Name, delay, backlog.count(), e.Details)
	leaderNow, leaderErr := s.Cluster.WaitLeader(ctx)
	hadRole, hasHandedOver := (n == leader) == f.leader, n == leader && n != leaderNow
	e.Effective = e.Effective && hadRole && (hasWaited || hasHandedOver && injected.Hits() > 0)
	return e, errors.Join(err, outageErr, readErr, leaderErr)
}

// coldReaders make a node read a backlog from its disk.
type coldReaders struct {
	running            sync.WaitGroup
	errs               [slowReadWorkers]error
	isOver, haveRunDry atomic.Bool
}

func (f slowReads) startReaders(ctx context.Context, n *nodes.Node, backlog *coldBacklog) *coldReaders {
	r := &coldReaders{}
	if !f.leader {
		r.running.Go(func() {
			// With slow reads, the backup can time out. It must succeed once the fault is over.
			for isLast := false; !isLast; {
				wasOver := r.isOver.Load()
				r.errs[0] = flushState(ctx, n)
				isLast = wasOver || !isUnavailable(r.errs[0])
			}
			r.haveRunDry.Store(true)
		})
		return r
	}
	for i := range r.errs {
		r.running.Go(func() {
			for left := 1; left > 0 && !r.isOver.Load(); {
				left, r.errs[i] = backlog.receive(ctx)
				if isUnavailable(r.errs[i]) { // a hundred slow reads take longer than a request may
					left, r.errs[i] = 1, nil
				}
			}
			r.haveRunDry.Store(true)
		})
	}
	return r
}

func (r *coldReaders) wait() error {
	r.running.Wait()
	return errors.Join(r.errs[:]...)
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
