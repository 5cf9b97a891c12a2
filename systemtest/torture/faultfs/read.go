//go:build linux

package faultfs

import (
	"context"
	"errors"
	"os"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Read implements fs.NodeReader. Unlike a write, a read also succeeds after PowerOff.
func (n *node) Read(
	ctx context.Context, fh fs.FileHandle, dest []byte, off int64,
) (fuse.ReadResult, syscall.Errno) {
	if _, _, errno := n.disk.faults.meet(Read, n.Path(nil), 1); errno != 0 {
		return nil, errno
	}
	return fh.(*handle).Read(ctx, dest, off)
}

// DropCache removes a file from the kernel's page cache, so that the next reads reach the disk.
func DropCache(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
