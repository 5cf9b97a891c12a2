//go:build linux

package faultfs

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// Loss selects which unsynced changes a power loss reverts. By default, it reverts all of them.
type Loss struct {
	KeepNames bool   // created, renamed and deleted names survive
	Tear      bool   // a random part of the unsynced pages survives
	Seed      uint64 // selects that part
	Uncounted string // name of a file that is rarely synced by design. It is reverted, but Lost leaves it out
}

// Lost counts what Crash has reverted.
type Lost struct {
	Files, Unsynced int64 // files with unsynced bytes, and the size of their unsynced pages
	Bytes           int64 // reverted bytes; fewer with Tear
	Names           int64 // reverted names
}

// PowerOff cuts the power. From now on, all writes and syncs fail, including those that a fault
// delays. Kill the process next, and then call Crash. Without PowerOff, a call of the killed
// process could still succeed.
func (d *Disk) PowerOff() {
	d.mu.Lock()
	d.off = true
	d.mu.Unlock()
	d.faults.liftAll()
}

// Crash reverts unsynced changes and mounts the disk again. It fails while a process uses the disk.
func (d *Disk) Crash(loss Loss) (Lost, error) {
	if err := d.Unmount(); err != nil {
		return Lost{}, err
	}
	lost, err := d.revert(loss)
	if err != nil {
		return lost, fmt.Errorf("revert unsynced changes: %w", err)
	}
	return lost, d.Mount()
}

func (d *Disk) revert(loss Loss) (lost Lost, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	where, err := d.find()
	if err != nil {
		return lost, err
	}
	var chance *rand.Rand
	for ino, c := range d.files { // each file has its own seed, because the order of a map is random
		if loss.Tear {
			chance = rand.New(rand.NewPCG(loss.Seed, uint64(c.size)^uint64(len(c.pages))<<32))
		}
		path, ok := where[ino]
		if !ok {
			continue // created and deleted since the last sync
		}
		bytes, err := c.restore(path, chance)
		if err != nil {
			return lost, err
		}
		if filepath.Base(path) == loss.Uncounted {
			continue
		}
		if len(c.pages) > 0 {
			lost.Files++
		}
		lost.Unsynced += pageBytes * int64(len(c.pages))
		lost.Bytes += bytes
	}
	if loss.KeepNames {
		return lost, nil
	}
	return lost, d.rebuild(where, &lost)
}

// find returns the paths of all files and directories by inode.
func (d *Disk) find() (map[uint64]string, error) {
	where := map[uint64]string{}
	for _, top := range []string{d.deletedDir(), d.Backing()} {
		err := filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err == nil {
				where[entryOf(info).ino] = path
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return where, nil
}

// rebuild replaces the directory tree by one with the synced names.
func (d *Disk) rebuild(where map[uint64]string, lost *Lost) error {
	next, old := filepath.Join(d.dir, "next"), filepath.Join(d.dir, "old")
	top, err := inodeOf(d.Backing())
	if err != nil {
		return err
	}
	if err := d.copyNames(next, entry{ino: top, mode: fs.ModeDir | 0o700}, where, lost); err != nil {
		return err
	}
	if err := os.Rename(d.Backing(), old); err != nil {
		return err
	}
	if err := os.Rename(next, d.Backing()); err != nil {
		return err
	}
	return os.RemoveAll(old)
}

func (d *Disk) copyNames(to string, dir entry, where map[uint64]string, lost *Lost) error {
	if err := os.Mkdir(to, dir.mode.Perm()); err != nil {
		return err
	}
	now, err := readNames(where[dir.ino])
	if err != nil {
		return err
	}
	synced, changed := d.dirs[dir.ino]
	if !changed {
		synced = now
	}
	for name, e := range now {
		if synced[name].ino != e.ino {
			lost.Names++
		}
	}
	for name, e := range synced {
		if _, ok := now[name]; !ok {
			lost.Names++
		}
		path := filepath.Join(to, name)
		if e.mode.IsDir() {
			err = d.copyNames(path, e, where, lost)
		} else {
			err = os.Link(where[e.ino], path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
