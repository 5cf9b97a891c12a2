package store

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/fsm/watchdog"
)

const (
	// Pebble takes the memory of its memtables from the block cache, so the cache must be larger.
	defaultCacheBytes = 64<<20 + 4*memTableBytes
	defaultFlushLimit = 30 * time.Second
)

// Log is the part of the Raft log that must know about installed snapshots.
type Log interface {
	// Installed is called on Raft's FSM goroutine after a snapshot was installed, while Raft's main
	// loop waits. If Raft cannot continue with its log, it returns a reason, and the node must
	// restart.
	Installed(index, term uint64) (reason string, err error)
}

// Options configure a Store. Fatal is required.
type Options struct {
	// FS is the file system. The default is vfs.Default.
	FS vfs.FS
	// Logger receives the messages of Pebble. The default writes none.
	Logger hclog.Logger
	// CacheBytes is the size of the block cache, including the memtables. All generations share it.
	// The default is 192 MiB.
	CacheBytes int64
	// Memory lowers the defaults of the cache, the memtables and the buffers.
	Memory memory.Limit
	// Schema is the version of the keys and records. The store rejects directories and snapshots
	// with another one.
	Schema uint32
	// Fatal ends the process. It is called once, from any goroutine, at the first error of the disk
	// or of Pebble. It only returns in tests.
	Fatal func(error)
	// FlushLimit is the longest time that a flush or a checkpoint may go without beginning a file.
	// After it, Fatal is called. The default is 30 s.
	FlushLimit time.Duration
	// Now is the clock for measurements. Without it, no durations are measured. The state never
	// depends on it.
	Now func() time.Time
	// OnFlush receives the duration of each flush, from any goroutine. It is optional.
	OnFlush func(time.Duration)
	// OnInstall is called on Raft's FSM goroutine after Restore replaced the state. The owner must
	// read its caches again.
	OnInstall func()
	// Log receives the installs. It is optional.
	Log Log
	// Restart restarts the process. Restore calls it on Raft's FSM goroutine if the snapshot is
	// installed but Raft cannot continue with its log. If it returns, Restore returns an error, and
	// Raft must be shut down.
	Restart func(reason string)
	// CheckAdds makes Batch.Add check that the key does not exist. It is for tests.
	CheckAdds bool
	// Sizes are for tests, too.
	Sizes Sizes

	// step is called after each step between which a crash can happen. It is for tests.
	step func(name string)

	splits *splits
	// flushFiles counts the files that flushes have begun. One flush can have more than 60, and syncs each of them.
	flushFiles *atomic.Uint64
}

// Sizes decide how the store keeps records, but never what a read returns. Tests lower them. 0 is the default.
type Sizes struct {
	MinPacked     int // see minPacked
	PackedBytes   int // at most maxPackedBytes
	InlineBytes   int // see maxInlineBytes
	BufferBytes   int // see maxBufferBytes
	OverlayPages  int // see maxOverlayPages
	BatchBytes    int // see batchBytes
	FilterWords   int // see filterWords
	MemTableBytes int // see memTableBytes. The sizes of files and levels follow it

	ReadsBeforeScan int // see readsBeforeScan
}

func (s Sizes) withDefaults(limit memory.Limit) Sizes {
	return Sizes{
		MinPacked:     cmp.Or(s.MinPacked, minPacked),
		PackedBytes:   cmp.Or(s.PackedBytes, maxPackedBytes),
		InlineBytes:   cmp.Or(s.InlineBytes, maxInlineBytes),
		BufferBytes:   cmp.Or(s.BufferBytes, limit.Share(maxBufferBytes)),
		OverlayPages:  cmp.Or(s.OverlayPages, maxOverlayPages),
		BatchBytes:    cmp.Or(s.BatchBytes, limit.Share(batchBytes)),
		FilterWords:   cmp.Or(s.FilterWords, filterWords),
		MemTableBytes: cmp.Or(s.MemTableBytes, limit.Share(memTableBytes)),

		ReadsBeforeScan: cmp.Or(s.ReadsBeforeScan, readsBeforeScan),
	}
}

// withDefaults returns the options with all defaults, or an error if a required one is missing.
func (o Options) withDefaults() (Options, error) {
	if o.Fatal == nil {
		return o, errors.New("store options: Fatal is required")
	}
	if o.Log != nil && o.Restart == nil {
		return o, errors.New("store options: Restart is required with Log")
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	o.FS, o.splits, o.flushFiles = orderedFS{o.FS}, &splits{}, new(atomic.Uint64)
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	o.CacheBytes = cmp.Or(o.CacheBytes, int64(o.Memory.Share(defaultCacheBytes)))
	o.Sizes = o.Sizes.withDefaults(o.Memory)
	o.FlushLimit = cmp.Or(o.FlushLimit, defaultFlushLimit)
	if o.Now == nil {
		o.Now = func() time.Time { return time.Time{} }
	}
	if o.OnFlush == nil {
		o.OnFlush = func(time.Duration) {}
	}
	if o.OnInstall == nil {
		o.OnInstall = func() {}
	}
	if o.step == nil {
		o.step = func(string) {}
	}
	var once sync.Once
	end := o.Fatal
	o.Fatal = func(err error) { once.Do(func() { end(err) }) }
	return o, nil
}

// fail reports a storage error to Fatal. It also returns the error, because Fatal returns in tests.
func (o *Options) fail(err error) error {
	o.Logger.Error("storage failure", "error", err)
	o.Fatal(err)
	return err
}

// limited runs f. It calls Fatal if f fails, or if no flush makes progress within FlushLimit.
func (o *Options) limited(what string, f func() error) error {
	stop := watchdog.WatchProgress(o.FlushLimit, o.flushFiles.Load, func() {
		_ = o.fail(&hangError{what, o.FlushLimit}) // f still runs, so nobody can receive the error
	})
	defer stop()
	if err := f(); err != nil {
		return o.fail(wrap(what, err))
	}
	return nil
}

// hangError means that a call of Pebble does not return. On a full disk, Pebble retries forever.
type hangError struct {
	what  string
	limit time.Duration
}

func (e *hangError) Error() string {
	return fmt.Sprintf("%s has not finished within %s: is the disk full or hanging?", e.what, e.limit)
}

// refusal is an error about an intact directory that another process uses or another version has
// created.
type refusal struct{ error }

// Refused lets other packages distinguish the error from disk errors.
func (refusal) Refused() bool { return true }

func (r refusal) Unwrap() error { return r.error }

func wrap(what string, err error) error { return fmt.Errorf("%s: %w", what, err) }
