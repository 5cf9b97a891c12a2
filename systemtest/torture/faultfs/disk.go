//go:build linux

package faultfs

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Options configure a Disk.
type Options struct {
	Journal bool // every sync saves all names; see the package documentation
}

// Disk is a mounted file system. All methods except Crash and Close are safe for concurrent use.
type Disk struct {
	dir     string // contains "mnt" (mount point), "live" (files) and "limbo" (deleted files that a crash restores)
	options Options
	server  *fuse.Server
	faults  faults

	// mu protects the fields below and makes each change atomic. It is not held while a fault
	// delays a call.
	mu    sync.Mutex
	files map[uint64]*content // files with unsynced bytes, by inode
	dirs  map[uint64]names    // directories with unsynced names, by inode
	moves []move              // unsynced renames between directories
	free  int64               // free bytes, or unlimited
	off   bool                // PowerOff was called
	stats Stats
}

// Stats count the calls since Open.
type Stats struct {
	Writes, Syncs, Changes int64 // successful calls; Changes are changes of directories
	Bytes                  int64 // written bytes
	Failed, Delayed        int64 // calls with an injected error or delay
}

// Open mounts a disk. Its files and its mount point are in dir.
func Open(dir string, options Options) (*Disk, error) {
	d := &Disk{dir: dir, options: options, free: unlimited}
	for _, name := range []string{"mnt", "live"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			return nil, err
		}
	}
	if err := d.markSynced(); err != nil {
		return nil, err
	}
	return d, d.mount()
}

// Path returns the mount point.
func (d *Disk) Path() string { return filepath.Join(d.dir, "mnt") }

// Backing returns the directory that stores the files. Change it only between Unmount and Mount.
func (d *Disk) Backing() string { return filepath.Join(d.dir, "live") }

func (d *Disk) deletedDir() string { return filepath.Join(d.dir, "limbo") }

// Stats returns the current counters.
func (d *Disk) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stats
}

// Close lifts all faults and unmounts the disk. It fails while a process uses the disk.
func (d *Disk) Close() error {
	d.faults.liftAll()
	return d.Unmount()
}

// Unmount unmounts the disk, so that the files in Backing can be changed. It fails while a process
// uses the disk.
func (d *Disk) Unmount() error {
	if d.server == nil {
		return nil
	}
	if err := d.server.Unmount(); err != nil {
		return fmt.Errorf("unmount %s: %w", d.Path(), err)
	}
	d.server = nil
	return nil
}

// Mount mounts the disk again after Unmount. All files are then synced.
func (d *Disk) Mount() error {
	if d.server != nil {
		return errors.New("the disk is already mounted")
	}
	if err := d.markSynced(); err != nil {
		return err
	}
	return d.mount()
}

// markSynced discards all information about unsynced changes.
func (d *Disk) markSynced() error {
	d.files, d.dirs, d.moves = map[uint64]*content{}, map[uint64]names{}, nil
	if err := os.RemoveAll(d.deletedDir()); err != nil {
		return err
	}
	return os.Mkdir(d.deletedDir(), 0o700)
}

func (d *Disk) mount() error {
	behind, err := fs.NewLoopbackRoot(d.Backing())
	if err != nil {
		return err
	}
	// The kernel may cache names and attributes, because all changes go through this mount.
	remember := time.Second
	d.off = false
	d.server, err = fs.Mount(d.Path(), &node{LoopbackNode: behind.(*fs.LoopbackNode), disk: d}, &fs.Options{
		EntryTimeout: &remember,
		AttrTimeout:  &remember,
		MountOptions: fuse.MountOptions{
			DirectMountStrict: true, FsName: "faultfs", Name: "faultfs", MaxWrite: 1 << 20, Logger: log.New(os.Stderr, "faultfs: ", 0),
			// Otherwise the kernel drops cached pages when a file's times change, and could read
			// old bytes during a write.
			ExplicitDataCacheControl: true,
			DisableSplice:            true, // large reads do not fit into a pipe, and each would print a warning
		},
	})
	if err != nil {
		return fmt.Errorf("mount %s: %w", d.Path(), err)
	}
	return nil
}
