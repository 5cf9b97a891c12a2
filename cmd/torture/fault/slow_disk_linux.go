package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cmd/torture/faultfs"
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

const (
	stallTime = 10 * time.Second
	slowTime  = 10 * time.Second
	slowSync  = 200 * time.Millisecond
)

// slowDisk makes the syncs of one node slow, or lets them hang.
type slowDisk struct {
	diskFault
	leader, stall bool
}

// Inject implements Fault.
func (f slowDisk) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.victim(ctx, f.leader)
	if err != nil {
		return Evidence{}, err
	}
	fault, length := faultfs.Fault{Op: faultfs.Sync, Delay: slowSync}, slowTime
	if f.stall {
		fault, length = faultfs.Fault{Op: faultfs.Sync, Stall: true}, stallTime
	}
	var injected *faultfs.Injected
	e, err := s.inject(ctx, func() error {
		if f.stall {
			s.Expect(n.Process())
		}
		injected = f.of[n].Inject(fault)
		return nil
	})
	if err != nil {
		return e, err
	}
	defer injected.Lift()
	if err := s.outage(ctx, &e, f.maxOutage); err != nil { // writes must succeed during the fault
		return e, err
	}
	nodes.Pause(ctx, time.Until(e.At.Add(length)))
	injected.Lift()
	e.Effective = e.Effective && injected.Hits() > 0
	e.Details = fmt.Sprintf("%d slow syncs on %s", injected.Hits(), n.Name)
	if !f.stall {
		return e, n.WaitReady(ctx)
	}
	ended, err := waitStorageExit(ctx, n) // the node exits after a sync that hangs for too long
	if err != nil {
		return e, err
	}
	e.Details += "; " + ended
	return e, s.restart(ctx, n)
}

// slowDisks makes the syncs of all nodes slow, under steady sends.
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
	e, err := s.underSteadySends(ctx, func() {
		for _, disk := range f.of {
			all = append(all, disk.Inject(faultfs.Fault{Op: faultfs.Sync, Delay: delay}))
		}
	}, func() {
		for _, injected := range all {
			injected.Lift()
		}
	})
	for _, injected := range all {
		e.Effective = e.Effective && injected.Hits() > 0
	}
	return e, errors.Join(err, s.restartAllWith(ctx))
}

// restartAllWith restarts the nodes in turn, with further flags for this one start.
func (s *Scene) restartAllWith(ctx context.Context, flags ...string) error {
	for _, n := range s.Cluster.Nodes {
		if err := n.Kill(); err != nil {
			return err
		}
		before := n.Flags
		n.Flags = slices.Concat(before, flags) // the last of two equal flags applies
		err := s.restart(ctx, n)
		if n.Flags = before; err != nil {
			return err
		}
	}
	return nil
}
