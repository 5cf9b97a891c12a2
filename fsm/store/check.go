package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble verifies a block only when it reads that block, and a backlog can lie unread for months.
// So a checkpoint verifies each file before it passes the file on, and Check verifies all of them.
// Damage that they find does not end the process, which can still serve all other data.

// Damage returns what a checkpoint or Check has found, or nil. While there is damage, the store
// writes no backup, and no snapshot for another member.
func (s *Store) Damage() error {
	if damage := s.damage.Load(); damage != nil {
		return *damage
	}
	return nil
}

// noteDamage records and returns the error for a file that cannot be read.
func (s *Store) noteDamage(what string, cause error) error {
	err := fmt.Errorf("%s in %s is damaged: %w", what, s.dir, cause)
	if s.damage.Swap(&err) == nil {
		s.o.Logger.Error("the state has a damaged file: see docs/operations.md#fastqueuefiledamaged",
			"error", err)
	}
	return err
}

// Check reads all files of the state, and updates Damage. It calls pace before each read, and stops
// without a verdict when ctx ends.
func (s *Store) Check(ctx context.Context, pace func(bytes int)) {
	known := s.damage.Load()
	g := s.acquire()
	c, err := s.link(g, nil)
	g.release()
	if err != nil {
		return
	}
	// The links would keep the disk space of deleted messages for as long as the check takes.
	files := c.files
	if c.Close() != nil {
		return
	}
	for _, file := range files {
		err := s.checkTable(ctx, s.o.FS.PathJoin(g.dir, file.Name), pace)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a compaction can have replaced the file
			_ = s.noteDamage("the file "+file.Name, err)
			return
		}
	}
	s.damage.CompareAndSwap(known, nil)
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
