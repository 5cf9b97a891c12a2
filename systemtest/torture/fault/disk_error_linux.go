package fault

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
)

// diskError makes the disk calls of one node fail. The node must exit with code 75, and the test
// restarts it as systemd would. The outage starts with the exit.
type diskError struct {
	diskFault
	inject func(*faultfs.Disk) []*faultfs.Injected
	full   bool // the restarted node waits for free disk space
}

func writeError(d *faultfs.Disk) []*faultfs.Injected {
	return []*faultfs.Injected{d.Inject(faultfs.Fault{Op: faultfs.Write, Err: syscall.EIO, After: 20_000})}
}

func syncError(d *faultfs.Disk) []*faultfs.Injected {
	return []*faultfs.Injected{d.Inject(faultfs.Fault{Op: faultfs.Sync, Err: syscall.EIO, After: 10})}
}

// fullDisk also rejects overwrites, because copy-on-write file systems need free space for them.
func fullDisk(d *faultfs.Disk) []*faultfs.Injected {
	d.SetFree(0)
	return []*faultfs.Injected{d.Inject(faultfs.Fault{Op: faultfs.Write, Err: syscall.ENOSPC})}
}

// Inject implements Fault.
func (f diskError) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	leads := s.Random.IntN(2) == 0
	n, err := s.victim(ctx, leads)
	if err != nil {
		return Evidence{}, err
	}
	disk := f.of[n]
	var injected []*faultfs.Injected
	e, err := s.inject(ctx, func() error {
		if !n.Running() {
			return fmt.Errorf("%s exited before the fault:\n%s", n.Name, n.Process().LastOutput())
		}
		s.Expect(n.Process())
		injected = f.inject(disk)
		return nil
	})
	defer disk.LiftAll()
	defer disk.SetFree(-1)
	if err != nil {
		return e, err
	}
	ended, err := waitStorageExit(ctx, n)
	endedAt := time.Now()
	if err != nil {
		return e, err
	}
	hits := int64(0)
	for _, i := range injected {
		hits += i.Hits()
	}
	e.Effective = e.Effective && hits > 0
	e.Details = fmt.Sprintf("%d calls of %s failed (leader: %v); %s", hits, n.Name, leads, ended)
	if err := s.outageFrom(ctx, &e, f.maxOutage, endedAt, endedAt); err != nil {
		return e, err
	}
	if !f.full {
		disk.LiftAll()
		return e, s.restart(ctx, n)
	}
	if err := n.Start(); err != nil {
		return e, err
	}
	if err := n.WaitUnready(ctx); err != nil {
		return e, err
	}
	s.Expect(n.Process()) // it may still try to write
	disk.LiftAll()
	disk.SetFree(-1)
	return e, n.WaitReady(ctx)
}
