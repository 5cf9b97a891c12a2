package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"github.com/fastqueue/fastqueue/cluster/internal/pressure"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

const (
	diskInterval = time.Second
	// startupSpace is the free space that a new node needs to start and catch up, unless its reserve is
	// smaller.
	startupSpace = 256 << 20
	// A member needs one part in restartShare of that. It must start on a disk that workers have filled,
	// because an operator can purge their queue only in a running cluster.
	restartShare = 16
	// diskTransferInterval is the time between leadership transfers because of the disk.
	diskTransferInterval = time.Minute
	// diskHysteresis is the share of the reserve that must be free in addition before a low disk is
	// normal again. It keeps the leadership from moving back and forth.
	diskHysteresis = 0.05
)

// diskSpace is a sample of the disk that holds the data directory.
type diskSpace struct {
	free    uint64 // bytes available to this process
	reserve uint64 // bytes that should stay free
	low     bool
}

// freeShare returns the share of the reserve that is free.
func (d diskSpace) freeShare() float64 { return float64(d.free+1) / float64(d.reserve+1) }

// lastShare is freeShare for the last reserve.
func (d diskSpace) lastShare() float64 {
	return diskSpace{free: d.free, reserve: pressure.LastReserve(d.reserve)}.freeShare()
}

// DiskSpace returns the free and total bytes of the disk for a path, which may not exist yet.
func DiskSpace(path string) (free, total uint64, err error) {
	var s syscall.Statfs_t
	for err = syscall.Statfs(path, &s); errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path; err = syscall.Statfs(path, &s) {
		path = filepath.Dir(path)
	}
	if err != nil {
		return 0, 0, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	return s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize), nil
}

// readDisk returns a sample of the disk.
func (n *Node) readDisk() (diskSpace, error) {
	free, total, err := n.config.Disk(n.config.DataDir)
	if err != nil {
		return diskSpace{}, fmt.Errorf("free space of the data directory: %w", err)
	}
	reserve := n.config.DiskReserve.of(total)
	enough := reserve
	if n.disk.Load().low {
		enough += uint64(diskHysteresis * float64(reserve))
	}
	return diskSpace{free: free, reserve: reserve, low: free < enough}, nil
}

// WaitForDiskSpace returns when the disk has enough free space to start. Call it before Open. While
// it waits, Ready returns the reason.
func (n *Node) WaitForDiskSpace(ctx context.Context) error {
	ticker := time.NewTicker(diskInterval)
	defer ticker.Stop()
	for waited := false; ; waited = true {
		d, err := n.readDisk()
		if err != nil {
			return err
		}
		need := min(d.reserve, startupSpace)
		if _, member, _ := readDirectory(n.config.DataDir); member { // Open reports an error
			need /= restartShare
		}
		if d.free < need && !waited {
			n.removeUnfinished()
			if d, err = n.readDisk(); err != nil {
				return err
			}
		}
		if d.free >= need {
			if waited {
				n.log.Info("enough disk space is free again", "free", pressure.FormatBytes(d.free))
				n.setStartupReason("the node is starting")
			}
			return nil
		}
		if !waited {
			n.log.Warn("not enough free disk space to start; waiting", "directory", n.config.DataDir, "free", pressure.FormatBytes(d.free), "needed", pressure.FormatBytes(need))
		}
		n.mu.Lock() // setStartupReason would log every change of the number
		n.reason = fmt.Sprintf("disk_full: the disk of %s has %s free, and the node needs %s to start; free some space or lower --disk-reserve, and the node continues by itself",
			n.config.DataDir, pressure.FormatBytes(d.free), pressure.FormatBytes(need))
		n.mu.Unlock()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watchDisk checks the disk every second.
func (n *Node) watchDisk(ctx context.Context) {
	ticker := time.NewTicker(diskInterval)
	defer ticker.Stop()
	var stage pressure.Stage
	for {
		n.sampleDisk()
		stage = n.logDiskStage(stage)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// sampleDisk records the free space here and whether the disks of most voters are low.
func (n *Node) sampleDisk() {
	d, err := n.readDisk()
	if failed := err != nil; n.diskFails.Swap(failed) != failed && failed {
		n.log.Warn("cannot read the free disk space; using the last value", "error", err)
	}
	if err != nil {
		return
	}
	before := n.disk.Swap(&d)
	n.earlierDisk.Store(before)
	switch {
	case d.low && !before.low:
		n.log.Warn("the disk is low; the cluster rejects sends when this is true for most voters", "directory", n.config.DataDir,
			"free", pressure.FormatBytes(d.free), "reserve", pressure.FormatBytes(d.reserve))
	case !d.low && before.low:
		n.log.Warn("the disk has enough free space again", "directory", n.config.DataDir, "free", pressure.FormatBytes(d.free), "reserve", pressure.FormatBytes(d.reserve))
	}
	r := n.replica.Load()
	voters, low := n.countLowDisks(r)
	n.mostDisksLow.Store(low > voters/2)
	n.sendsRejected.Store(!n.trimmingHelps(r) && low > voters/2)
}

// countLowDisks returns the number of voters and how many of them last reported a low disk. A voter
// that has stopped since then still counts.
func (n *Node) countLowDisks(r *replica.Replica) (voters, low int) {
	ids := r.Voters()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		if s, ok := n.statuses[id]; ok && s.DiskLow || id == n.directory.ID && n.disk.Load().low {
			low++
		}
	}
	return len(ids), low
}

// errDiskLow rejects a write while the disks of most voters are low.
func errDiskLow() *errcode.Error { return &errcode.Error{Code: CodeDiskLow, RetryAfter: diskRetry} }

// The default of DiskReserve is the larger of these two.
const (
	defaultReservePercent = 5
	defaultReserveBytes   = 1 << 30
)

// DiskReserve is the disk space that a node tries to keep free: the larger of Bytes and Percent.
// The zero value means the larger of 1 GiB and 5 %.
type DiskReserve struct {
	Bytes   uint64
	Percent float64
}

// of returns the reserve in bytes for a disk of this size.
func (d DiskReserve) of(total uint64) uint64 {
	if d == (DiskReserve{}) {
		d = DiskReserve{Bytes: defaultReserveBytes, Percent: defaultReservePercent}
	}
	return max(d.Bytes, uint64(d.Percent/100*float64(total)))
}
