package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Kind is a backend, as in the flag --log-store.
type Kind string

// The backends.
const (
	Bolt Kind = "bolt"
	WAL  Kind = "wal"
)

const (
	defaultCallTimeout = 5 * time.Second
	// boltChunkEntries limits one deletion at the beginning of a bolt log, so that appends do not
	// wait long.
	boltChunkEntries = 2_000
)

// Store is the Raft log with the term and the vote.
type Store interface {
	raft.LogStore
	raft.StableStore
	raft.MonotonicLogStore
	io.Closer

	// Installed must be called after a snapshot was installed and before Raft uses the log again.
	// If reason is not empty, Raft cannot continue with this log and the node must restart.
	Installed(index, term uint64) (reason string, err error)

	// AppendedBytes returns the bytes of entries appended since Open.
	AppendedBytes() uint64
}

// backend is the wrapped library.
type backend interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// Options of Open. Fatal is required.
type Options struct {
	// Logger receives the messages of the backend. It may be nil.
	Logger hclog.Logger
	// Fatal ends the process, and returns only in tests. Any goroutine may call it, but only once.
	Fatal func(error)
	// CallTimeout is the time after which a call counts as hanging. The default is 5 seconds.
	CallTimeout time.Duration
	// SegmentBytes is the size of a segment of the wal backend. The default is 64 MiB.
	SegmentBytes int
	// Observe receives every call that writes: its name (store_logs, delete_range or set), its
	// duration, and the number of entries and bytes. It may be nil.
	Observe func(call string, d time.Duration, entries, bytes int)
	// Member is set for a node that will run Raft. Open then rejects a log that has lost synced
	// writes, and keeps the marker that reveals such a loss.
	Member *Member

	marker *marker // set by openBackend; nil without Member
}

func (o Options) withDefaults() (Options, error) {
	if o.Fatal == nil {
		return o, errors.New("log store options: Fatal is required")
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	o.CallTimeout = cmp.Or(o.CallTimeout, defaultCallTimeout)
	if o.Observe == nil {
		o.Observe = func(string, time.Duration, int, int) {}
	}
	return o, nil
}

// Open opens the log in dir and creates dir if necessary. It rejects a directory of the other
// backend, or one that another process uses.
func Open(dir string, kind Kind, o Options) (Store, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create log directory: %w", err)
	}
	lock, err := Lock(dir)
	if err != nil {
		return nil, err
	}
	var b backend
	var slice chunker
	err = recoverPanics(func() (err error) {
		if err := syncFiles(dir); err != nil {
			return err
		}
		b, slice, err = openBackend(dir, kind, &o)
		return err
	})
	if err == nil {
		err = errors.Join(SyncDir(dir), SyncDir(filepath.Dir(dir)))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open log store in %s: %w", dir, err), o.marker.close(), lock.Close())
	}
	g := newGuard(b, lock, slice, o)
	if err := recoverPanics(func() error { return g.stable.load(b) }); err != nil {
		return nil, errors.Join(fmt.Errorf("open log store in %s: %w", dir, err), g.Close())
	}
	return g, nil
}

// openBackend opens the backend and returns how to split deletions.
func openBackend(dir string, kind Kind, o *Options) (backend, chunker, error) {
	present, err := detectKind(dir)
	if err != nil {
		return nil, nil, err
	}
	if present != "" && present != kind {
		return nil, nil, usageError{fmt.Errorf("the directory contains a log of the %s backend: use --log-store %s, or an empty "+
			"directory", present, present)}
	}
	if o.Member != nil {
		if err := o.Member.admit(dir, present, *o); err != nil {
			return nil, nil, err
		}
		if o.marker, err = openMarker(dir); err != nil {
			return nil, nil, err
		}
	}
	switch kind {
	case Bolt:
		b, err := openBolt(dir)
		if o.marker != nil {
			b = markedBolt{b, o.marker}
		}
		return b, entryChunks(boltChunkEntries), markDamaged(err)
	case WAL:
		b, err := openWAL(dir, *o)
		return b, segmentChunks(dir), markDamaged(err)
	}
	return nil, nil, usageError{fmt.Errorf("no backend %q: --log-store is %s or %s", kind, Bolt, WAL)}
}

// usageError is an error that an operator has caused. The directory itself is fine.
type usageError struct{ error }

// Refused distinguishes usage errors from disk errors in other packages.
func (usageError) Refused() bool { return true }

func (r usageError) Unwrap() error { return r.error }

// SyncDir makes the file names in dir durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// syncFiles makes the contents of the files in dir durable. A killed process can leave entries that
// it has not synced, and Raft treats every entry that it finds in the log as durable.
func syncFiles(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		f, err := os.Open(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// detectKind returns the backend that created the files in dir, or "".
func detectKind(dir string) (Kind, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		switch name := e.Name(); {
		case name == boltFile:
			return Bolt, nil
		case name == walMetaFile, strings.HasSuffix(name, walSuffix):
			return WAL, nil
		}
	}
	return "", nil
}

// LockFile is the file that Lock locks.
const LockFile = "LOCK"

// dirLock is the locked file of a directory.
type dirLock struct{ *os.File }

// Close unlocks the file first. A child process that is just starting still has a copy of the file
// descriptor, which would keep the lock.
func (l dirLock) Close() error {
	return errors.Join(syscall.Flock(int(l.Fd()), syscall.LOCK_UN), l.File.Close())
}

// Lock locks the directory for this process and does not wait. Close the result to unlock it.
// Without it, the wal backend would wait forever for another process.
func Lock(dir string) (io.Closer, error) {
	return lockDir(dir, os.O_RDWR|os.O_CREATE, syscall.LOCK_EX)
}

// LockForReading is like Lock, but needs no right to write and admits other readers. It fails with
// os.ErrNotExist if the directory has no LockFile.
func LockForReading(dir string) (io.Closer, error) {
	return lockDir(dir, os.O_RDONLY, syscall.LOCK_SH)
}

func lockDir(dir string, openFlags, how int) (io.Closer, error) {
	f, err := os.OpenFile(filepath.Join(dir, LockFile), openFlags, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock log directory: %w", err)
	}
	err = syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = usageError{fmt.Errorf("another process uses the log directory %s: stop it first, or choose another directory", dir)}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return dirLock{f}, nil
}
