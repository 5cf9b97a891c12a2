package fault

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// exitStorage is cluster.ExitStorage, the exit code after a disk error.
const exitStorage = 75

// disks keeps the data of all nodes on file systems that can inject faults.
type disks struct{ of map[*nodes.Node]*faultfs.Disk }

// Prepare implements Preparer for all disk faults.
func (d *disks) Prepare(_ context.Context, s *Scene) (release func() error, err error) {
	if d.of != nil {
		return nil, nil
	}
	d.of = map[*nodes.Node]*faultfs.Disk{}
	for _, n := range s.Cluster.Nodes {
		disk, err := faultfs.Open(n.DataDir+"-disk", faultfs.Options{})
		if err != nil {
			return d.close, err
		}
		d.of[n] = disk
		n.DataDir = filepath.Join(disk.Path(), "data")
	}
	return d.close, nil
}

// close unmounts all disks. It may be called again.
func (d *disks) close() error {
	var errs []error
	for _, disk := range d.of {
		errs = append(errs, disk.Close())
	}
	return errors.Join(errs...)
}

// diskFault contains the common fields of disk faults.
type diskFault struct {
	kind
	*disks
}

func (d *disks) fault(name, about string) diskFault {
	return diskFault{kind{name: name, description: about, needs: Needs{Root: true, FUSE: true}, maxOutage: defaultMaxOutage}, d}
}

// diskFaults returns all disk faults, which share the disks.
func diskFaults() []Fault {
	d := &disks{}
	return []Fault{
		diskError{diskFault: d.fault("write-error", "a write fails with EIO on one node"), inject: writeError},
		diskError{diskFault: d.fault("sync-error", "a sync fails with EIO on one node"), inject: syncError},
		diskError{diskFault: d.fault("disk-full", "the disk of one node is full"), inject: fullDisk, full: true},
		diskLow{d.fault("disk-low", "a majority of the disks fills or shrinks until sends are rejected")},
		stalledDisk{leader: true, diskFault: d.fault("stall-leader",
			"the leader's syncs hang for ten seconds")},
		stalledDisk{diskFault: d.fault("stall-follower",
			"a follower's syncs hang for ten seconds")},
		slowSyncs{leader: true, diskFault: d.fault("slow-leader",
			"each sync of the leader takes another 200 ms, until sends are fast again")},
		slowSyncs{diskFault: d.fault("slow-follower",
			"each sync of a follower takes another 200 ms, and sends must stay fast")},
		slowReads{leader: true, diskFault: d.fault("slow-reads-leader",
			"each read of the leader takes another 100 ms, while workers drain a cold backlog")},
		slowReads{diskFault: d.fault("slow-reads-follower",
			"each read of a follower takes another 100 ms, while it backs up a cold backlog")},
		slowDisks{d.fault("slow-disks", "for a minute, each sync of all nodes takes another 500 ms (bolt: 250), and 100 sends a second arrive")},
		powerLoss{diskFault: d.fault("power-loss", "one node loses power and all data that was not synced"), down: 0, lost: 1},
		powerLoss{diskFault: d.fault("power-loss-other-down", "one node loses power while another one is down"), down: 1, lost: 1},
		powerLoss{diskFault: d.fault("power-loss-rest", "all nodes except one, which is down, lose power at the same time"), down: 1, lost: allNodes},
		powerLoss{diskFault: d.fault("power-loss-all", "all nodes lose power at the same time"), down: 0, lost: allNodes},
	}
}

// waitStorageExit waits until a node exits with code 75 and returns a description.
func waitStorageExit(ctx context.Context, n *nodes.Node) (string, error) {
	began := time.Now()
	code, err := n.Process().Wait(ctx)
	if err != nil {
		return "", err
	}
	if code != exitStorage {
		return "", fmt.Errorf("%s exited with code %d instead of %d:\n%s", n.Name, code, exitStorage, n.Process().LastOutput())
	}
	return fmt.Sprintf("%s exited with code %d after %s", n.Name, code, time.Since(began).Round(time.Millisecond)), nil
}
