package fault

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const allNodes = -1

// logMarker is the file in which a log store notes its end. No write waits for a sync of it, so its
// loss does not show that the power failed at an interesting moment.
const logMarker = "synced"

// powerLoss cuts the power of nodes during a sync, so that some data is not synced.
type powerLoss struct {
	diskFault
	down int // nodes that are already down
	lost int // number of other nodes that lose power, or allNodes
}

// Inject implements Fault. If the other nodes have no quorum, the outage begins when the power is
// back. It ends with the first successful send, even if a node is still catching up.
func (f powerLoss) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	order := append([]*nodes.Node{}, s.Cluster.Nodes...)
	s.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	down, lost := order[:f.down], order[f.down:]
	if f.lost != allNodes {
		lost = lost[:f.lost]
	}
	after, loss := s.Random.Int64N(20), someLoss(s)
	for _, n := range down {
		if err := n.Kill(); err != nil {
			return Evidence{}, err
		}
	}
	if len(down) > 0 {
		if err := s.Load.WaitWriteAfter(ctx, time.Now()); err != nil {
			return Evidence{}, err
		}
	}
	e, err := s.inject(ctx, func() error { return f.cut(ctx, s, lost, after) })
	if err != nil {
		return e, err
	}
	// The simulated disks need seconds to revert their files, which is no part of an outage.
	hasQuorum := len(order)-len(lost)-len(down) > len(order)/2
	if hasQuorum {
		if err := s.outageFrom(ctx, &e, f.maxOutage, e.injected, e.injected); err != nil {
			return e, err
		}
	}
	report, effective, err := f.crash(lost, loss)
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("power loss of %s (%+v)", report, loss)
	e.Effective = e.Effective && effective
	stopped, powerBack := slices.Concat(lost, down), time.Now()
	if err := startAll(stopped); err != nil {
		return e, err
	}
	if !hasQuorum {
		if err := s.outageFrom(ctx, &e, 2*f.maxOutage, powerBack, e.injected); err != nil {
			return e, err
		}
	}
	return e, waitAllReady(ctx, stopped)
}

// someLoss chooses what the disks lose. In a short round they always lose unsynced names.
func someLoss(s *Scene) faultfs.Loss {
	loss := faultfs.Loss{Tear: s.Random.IntN(2) == 0, KeepNames: s.Random.IntN(2) == 0, Seed: s.Random.Uint64()}
	loss.KeepNames = loss.KeepNames && !s.Short
	loss.Uncounted = logMarker
	return loss
}

// cut waits until the first node syncs, and then cuts the power of all given nodes.
func (f powerLoss) cut(ctx context.Context, s *Scene, lost []*nodes.Node, after int64) error {
	sync := f.of[lost[0]].Inject(faultfs.Fault{Op: faultfs.Sync, Stall: true, After: after})
	defer sync.Lift()
	select {
	case <-sync.Met():
	case <-time.After(nodes.Timeout):
		return fmt.Errorf("%s has not synced for %s", lost[0].Name, nodes.Timeout)
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, n := range lost {
		s.Expect(n.Process()) // it may exit before it is killed
		f.of[n].PowerOff()
	}
	for _, n := range lost {
		if err := n.Kill(); err != nil {
			return err
		}
	}
	return nil
}

func (f powerLoss) crash(lost []*nodes.Node, loss faultfs.Loss) (report string, effective bool, err error) {
	var each []string
	var unsynced int64
	for _, n := range lost {
		took, err := f.of[n].Crash(loss)
		if err != nil {
			return "", false, err
		}
		unsynced += took.Unsynced + took.Names
		each = append(each, fmt.Sprintf("%s (lost %d of %d unsynced bytes in %d files, and %d names)", n.Name, took.Bytes, took.Unsynced, took.Files, took.Names))
	}
	return strings.Join(each, ", "), unsynced > 0, nil
}
