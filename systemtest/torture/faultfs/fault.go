//go:build linux

package faultfs

import (
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Op is a type of call that a fault can affect.
type Op int

const (
	// Write affects write, truncate and fallocate.
	Write Op = iota
	// Sync affects fsync and fdatasync of files and directories.
	Sync
	// Change affects create, mkdir, rename, link, unlink and rmdir.
	Change
	// Read affects reads that miss the kernel's page cache. See DropCache.
	Read
)

// Fault describes what happens to one type of call.
type Fault struct {
	Op    Op
	Paths string        // path.Match pattern for a file or one of its directories, relative to the disk; empty for all
	After int64         // number of bytes (Write) or calls (other types) before the fault starts
	Delay time.Duration // additional duration of the call
	Stall bool          // the call hangs until the fault is lifted
	Err   syscall.Errno // result of the call, unless 0
}

// Injected is an active fault.
type Injected struct {
	Fault
	in     *faults
	left   atomic.Int64 // remaining part of After
	hits   atomic.Int64
	met    chan struct{}
	lifted chan struct{}
	once   sync.Once
}

// Inject activates a fault. If several faults match a call, all delays apply, and the first error.
func (d *Disk) Inject(f Fault) *Injected {
	i := &Injected{Fault: f, in: &d.faults, met: make(chan struct{}), lifted: make(chan struct{})}
	i.left.Store(f.After)
	d.faults.mu.Lock()
	defer d.faults.mu.Unlock()
	d.faults.all = append(d.faults.all, i)
	return i
}

// Hits returns the number of affected calls, including those that still hang.
func (i *Injected) Hits() int64 { return i.hits.Load() }

// Met returns a channel that is closed at the first hit.
func (i *Injected) Met() <-chan struct{} { return i.met }

// Lift ends the fault. Calls that hang continue, and fail if the fault has an error.
func (i *Injected) Lift() {
	i.in.mu.Lock()
	i.in.all = slices.DeleteFunc(i.in.all, func(other *Injected) bool { return other == i })
	i.in.mu.Unlock()
	i.once.Do(func() { close(i.lifted) })
}

func (i *Injected) matches(op Op, p string) bool {
	if i.Op != op || i.Paths == "" {
		return i.Op == op
	}
	for ; p != "." && p != "/"; p = path.Dir(p) {
		if ok, err := path.Match(i.Paths, p); err == nil && ok {
			return true
		}
	}
	return false
}

// pass subtracts weight from After and returns the part that the fault does not affect.
func (i *Injected) pass(weight int64) int64 {
	if left := i.left.Add(-weight); left < 0 {
		return max(0, left+weight)
	}
	return weight
}

func (i *Injected) wait() {
	if i.Stall {
		<-i.lifted
		return
	}
	t := time.NewTimer(i.Delay)
	defer t.Stop()
	select {
	case <-t.C:
	case <-i.lifted:
	}
}

type faults struct {
	mu  sync.Mutex
	all []*Injected
}

// meet applies all matching faults to a call. good is the part of weight that succeeds before
// errno.
func (f *faults) meet(op Op, p string, weight int64) (good int64, delayed bool, errno syscall.Errno) {
	f.mu.Lock()
	met := slices.DeleteFunc(slices.Clone(f.all), func(i *Injected) bool { return !i.matches(op, p) })
	f.mu.Unlock()
	good = weight
	for _, i := range met {
		passed := i.pass(weight)
		if passed == weight {
			continue
		}
		if i.hits.Add(1) == 1 {
			close(i.met)
		}
		if i.Stall || i.Delay > 0 {
			delayed = true
			i.wait()
		}
		if i.Err != 0 && errno == 0 {
			good, errno = passed, i.Err
		}
	}
	return good, delayed, errno
}

func (f *faults) liftAll() {
	f.mu.Lock()
	all := slices.Clone(f.all)
	f.mu.Unlock()
	for _, i := range all {
		i.Lift()
	}
}

// LiftAll ends all faults. It does not change the free space.
func (d *Disk) LiftAll() { d.faults.liftAll() }

// begin applies the faults to a call. If errno is 0, the caller may process good bytes and must
// unlock d.mu.
func (d *Disk) begin(op Op, p string, weight int64) (good int64, errno syscall.Errno) {
	good, delayed, errno := d.faults.meet(op, p, weight)
	d.mu.Lock()
	if delayed {
		d.stats.Delayed++
	}
	if d.off && errno == 0 {
		good, errno = 0, syscall.EIO
	}
	if errno != 0 {
		d.stats.Failed++
	}
	if errno == 0 || op == Write && good > 0 && !d.off {
		return good, 0
	}
	d.mu.Unlock()
	return 0, errno
}
