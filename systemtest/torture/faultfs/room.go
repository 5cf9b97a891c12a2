//go:build linux

package faultfs

import (
	"context"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const unlimited = -1

// SetFree sets the free space in bytes. Deleted and truncated files free space, and overwrites need
// none. A negative number means no limit.
func (d *Disk) SetFree(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = max(bytes, unlimited)
}

// Free returns the free space in bytes. It is negative if there is no limit.
func (d *Disk) Free() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.free
}

// grow reserves space for new bytes and returns the possible end of the file, which is less than
// end if the disk is full.
func (d *Disk) grow(from, end int64) int64 {
	if d.free == unlimited || end <= from {
		return end
	}
	end = min(end, from+d.free)
	d.free -= end - from
	return end
}

// shrink frees space.
func (d *Disk) shrink(bytes int64) {
	if d.free != unlimited {
		d.free += bytes
	}
}

// Statfs implements fs.NodeStatfser.
func (n *node) Statfs(ctx context.Context, out *fuse.StatfsOut) syscall.Errno {
	if errno := n.LoopbackNode.Statfs(ctx, out); errno != fs.OK {
		return errno
	}
	if room := n.disk.Free(); room != unlimited {
		out.Bavail = uint64(room) / uint64(out.Bsize)
		out.Bfree = out.Bavail
	}
	return fs.OK
}
