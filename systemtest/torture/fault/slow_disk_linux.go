package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const stallTime = 10 * time.Second

// stalledDisk lets the syncs of one node hang.
type stalledDisk struct {
	diskFault
	leader bool
}

// Inject implements Fault.
func (f stalledDisk) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.victim(ctx, f.leader)
	if err != nil {
		return Evidence{}, err
	}
	var injected *faultfs.Injected
	e, err := s.inject(ctx, func() error {
		s.Expect(n.Process())
		injected = f.of[n].Inject(faultfs.Fault{Op: faultfs.Sync, Stall: true})
		return nil
	})
	if err != nil {
		return e, err
	}
	defer injected.Lift()
	if err := s.outage(ctx, &e, f.maxOutage); err != nil { // writes must succeed during the fault
		return e, err
	}
	nodes.Pause(ctx, time.Until(e.At.Add(stallTime)))
	injected.Lift()
	e.Effective = e.Effective && injected.Hits() > 0
	e.Details = fmt.Sprintf("%d slow syncs on %s", injected.Hits(), n.Name)
	ended, err := waitStorageExit(ctx, n) // the node exits after a sync that hangs for too long
	if err != nil {
		return e, err
	}
	e.Details += "; " + ended
	return e, s.restart(ctx, n)
}

// maxLeaderChanges allows for one election on a busy machine. If the leadership followed the slow
// disks, each node would give it up once within the minute.
const maxLeaderChanges = 1

// slowDisks makes the syncs of all nodes slow, under steady sends. No other node would
// be a better leader, so the leadership must not bounce.
type slowDisks struct{ diskFault }

// Inject implements Fault.
func (f slowDisks) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	// Each new segment and each compaction of the log takes several syncs, and a round has them all the time.
	if err := s.restartAllWith(ctx, "--segment-bytes=64MiB", "--snapshot-entries=50000"); err != nil {
		return Evidence{}, err
	}
	delay := 500 * time.Millisecond
	if s.LogStore == "bolt" { // it syncs twice for each append; see "Known limits" in docs/reliability.md
		delay /= 2
	}
	var all []*faultfs.Injected
	stopWatching := s.watchLeaders(ctx)
	e, err := s.underSteadySends(ctx, func() {
		for _, disk := range f.of {
			all = append(all, disk.Inject(faultfs.Fault{Op: faultfs.Sync, Delay: delay}))
		}
	}, func() {
		for _, injected := range all {
			injected.Lift()
		}
	})
	leaders := stopWatching()
	e.Details += "; the leaders were " + strings.Join(leaders, ", ")
	if changes := len(leaders) - 1; changes > maxLeaderChanges {
		err = errors.Join(err, fmt.Errorf("the leader has changed %d times", changes))
	}
	e.Effective = e.Effective && len(leaders) > 0
	for _, injected := range all {
		e.Effective = e.Effective && injected.Hits() > 0
	}
	return e, errors.Join(err, s.restartAllWith(ctx))
}

// restartAllWith restarts the nodes in turn, with further flags for this one start.
func (s *Scene) restartAllWith(ctx context.Context, flags ...string) error {
	for _, n := range s.Cluster.Nodes {
		if err := s.restartWith(ctx, n, flags...); err != nil {
			return err
		}
	}
	return nil
}
