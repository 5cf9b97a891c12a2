package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble verifies a block only when it reads that block, and a backlog can lie unread for months.
// So a checkpoint verifies each file before it sends the file's checksum, and Check verifies all of them.
// Damage that they find does not end the process, which can still serve all other data.

var shortages = []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOSPC, syscall.EDQUOT}

// Damage returns what a checkpoint or Check has found, or nil. While there is damage, the store
// writes no backup, and no snapshot for another member.
func (s *Store) Damage() error {
	if damage := s.damage.Load(); damage != nil {
		return *damage
	}
	return nil
}

// noteDamage records and returns the error for a file that cannot be read. A lack of descriptors,
// memory or space says nothing about the file, so it fails only the caller.
func (s *Store) noteDamage(what string, cause error) error {
	for _, shortage := range shortages {
		if errors.Is(cause, shortage) {
			return wrap("read "+what, cause)
		}
	}
	err := fmt.Errorf("%s in %s is damaged: %w", what, s.dir, cause)
	if s.damage.Swap(&err) == nil {
		s.o.Logger.Error("the state has a damaged file: see docs/operations.md#a-node-reports-a-damaged-file",
			"error", err)
	}
	return err
}

// Check reads all files of the state, and updates Damage. It calls pace before each read of a table.
// It returns an error unless it has seen that all files are intact.
func (s *Store) Check(ctx context.Context, pace func(bytes int)) error {
	known := s.damage.Load()
	for _, path := range s.tables() {
		err := s.checkTable(ctx, path, pace)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil && slices.Contains(s.tables(), path) { // or else a compaction has replaced it
			return s.noteDamage("the file "+s.o.FS.PathBase(path), err)
		}
	}
	// Only a checkpoint reads the other files. Nobody needs this one, so its failure is not fatal.
	g := s.acquire()
	defer g.release()
	c, err := s.link(g, nil, func(_ string, write func() error) error { return write() })
	if err != nil {
		return err
	}
	s.damage.CompareAndSwap(known, nil)
	return c.Close()
}

// tables returns the paths of the tables that the state uses now.
func (s *Store) tables() (paths []string) {
	g := s.acquire()
	defer g.release()
	levels, _ := g.db.SSTables() // only its options can cause an error
	for _, table := range slices.Concat(levels...) {
		paths = append(paths, s.o.FS.PathJoin(g.dir, table.BackingSSTNum.String()+".sst"))
	}
	return paths
}

// isDamage reports whether Pebble has failed to read a file, and not to write one.
func isDamage(err error) bool {
	return record.IsInvalidRecord(err) || pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist)
}

// tableCheck verifies a table in step with the stream that sends it. Verifying the whole table first
// would silence the stream of a slow disk for so long that the receiver gives up.
type tableCheck struct {
	next  func() (int, bool)
	stop  func()
	ahead int // bytes that are verified and not sent
	err   error
}

func (s *Store) beginCheck(path string) *tableCheck {
	c := &tableCheck{}
	c.next, c.stop = iter.Pull(func(yield func(int) bool) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		err := s.checkTable(ctx, path, func(bytes int) {
			if ctx.Err() == nil && !yield(bytes) {
				cancel()
			}
		})
		if err != nil {
			c.err = wrap(s.o.FS.PathBase(path), err)
		}
	})
	return c
}

// advance verifies some more bytes, or all that are left.
func (c *tableCheck) advance(bytes int) error {
	for c.ahead < bytes {
		verified, hasMore := c.next()
		if !hasMore {
			return c.err
		}
		c.ahead += verified
	}
	c.ahead -= bytes
	return nil
}

// checkTable verifies the checksums in a table. It ignores the other files, which link has read.
func (s *Store) checkTable(ctx context.Context, path string, pace func(bytes int)) error {
	if !strings.HasSuffix(path, ".sst") {
		return nil
	}
	file, err := s.o.FS.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(pacedFile{file, ctx, pace})
	if err != nil {
		return errors.Join(err, file.Close())
	}
	options := engineOptions(&s.o, nil)
	options.EnsureDefaults()
	table, err := sstable.NewReader(ctx, readable, options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}

type pacedFile struct {
	vfs.File
	ctx  context.Context
	pace func(bytes int)
}

func (f pacedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.pace(len(p))
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}
