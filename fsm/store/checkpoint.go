package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/store/storepb"
)

// checkpoint sends the state to another node. It is a directory of hard links that is read as one
// stream. Only one goroutine uses it.
type checkpoint struct {
	s        *Store
	dir      string
	backup   *storepb.Backup // nil: for another member
	position Position
	size     int64 // of the whole stream

	head  []byte          // bytes before the next file that are not read yet, with their checksum
	files []*storepb.File // files that are not read yet
	file  vfs.File        // current file, or nil
	left  uint64          // remaining bytes of file
	sum   uint32
	check *tableCheck
}

// newCheckpoint writes the current state to disk and links its files into a new directory. With
// backup, it leaves out the tables that no backup contains.
func (s *Store) newCheckpoint(backup *storepb.Backup) (*checkpoint, error) {
	if err := s.Damage(); err != nil {
		return nil, err
	}
	g := s.acquire()
	defer g.release()
	if err := s.flush(g); err != nil {
		return nil, err
	}
	s.o.step("flush")
	return s.link(g, backup, s.o.limited)
}

// link makes a checkpoint of what a generation has on disk. It writes the files inside guard.
func (s *Store) link(
	g *generation, backup *storepb.Backup, guard func(what string, write func() error) error,
) (*checkpoint, error) {
	c := &checkpoint{s: s, dir: s.tempDir("send"), backup: backup}
	var options []pebble.CheckpointOption
	if backup != nil {
		options = append(options, pebble.WithRestrictToSpans(backupSpans()))
	}
	var damage error
	err := guard("checkpoint of the state", func() error {
		err := g.db.Checkpoint(c.dir, options...)
		if isDamage(err) {
			damage, err = s.noteDamage("MANIFEST, OPTIONS or another file", err), nil
		}
		return err
	})
	if err != nil || damage != nil {
		return nil, cmp.Or(err, damage)
	}
	s.o.step("checkpoint")
	if err := c.describe(); err != nil {
		return nil, errors.Join(s.noteDamage("a file", err), c.Close())
	}
	return c, nil
}

// describe prepares the stream. It reads the position from the checkpoint, which can be newer than
// the flushed position.
func (c *checkpoint) describe() error {
	o := c.s.o
	o.Fatal = func(error) {} // each read also returns its error
	db, err := openEngine(&o, c.s.cache, c.dir, true)
	if err != nil {
		return err
	}
	c.position, err = readPosition(db)
	if err == nil && c.backup != nil {
		err = checkTables(db)
	}
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	m := &storepb.Manifest{
		Index: c.position.Index, Term: c.position.Term,
		Configuration: raft.EncodeConfiguration(c.position.Configuration), ConfigurationIndex: c.position.ConfigurationIndex,
		EngineFormat: uint32(engineFormat), Schema: c.s.o.Schema, Backup: c.backup,
	}
	if m.Files, err = engineFiles(c.s.o.FS, c.dir); err != nil {
		return err
	}
	if c.head, err = encodeHead(m); err != nil {
		return err
	}
	c.files, c.size = m.Files, int64(len(c.head))
	for _, f := range m.Files {
		c.size += int64(f.Size) + crcBytes
	}
	return nil
}

// engineFiles lists the complete files of a Pebble directory.
func engineFiles(fs vfs.FS, dir string) ([]*storepb.File, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	var files []*storepb.File
	for _, name := range names {
		if name == lockName {
			continue
		}
		info, err := fs.Stat(fs.PathJoin(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, &storepb.File{Name: name, Size: uint64(info.Size())})
	}
	return files, nil
}

// Read implements io.Reader.
func (c *checkpoint) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := c.read(p)
	if err != nil && err != io.EOF {
		err = c.s.noteDamage("a file", err)
	}
	return n, err
}

func (c *checkpoint) read(p []byte) (int, error) {
	for len(c.head) == 0 {
		switch {
		case c.file != nil && c.left > 0:
			return c.readFile(p)
		case c.file != nil:
			if err := c.check.advance(math.MaxInt); err != nil {
				return 0, err
			}
			c.head = binary.BigEndian.AppendUint32(nil, c.sum)
			if err := c.closeFile(); err != nil {
				return 0, err
			}
		case len(c.files) == 0:
			return 0, io.EOF
		default:
			if err := c.openNext(); err != nil {
				return 0, err
			}
		}
	}
	n := copy(p, c.head)
	c.head = c.head[n:]
	return n, nil
}

func (c *checkpoint) readFile(p []byte) (int, error) {
	p = p[:min(uint64(len(p)), c.left)]
	if err := c.check.advance(len(p)); err != nil {
		return 0, err
	}
	n, err := c.file.Read(p)
	c.sum = crc32.Update(c.sum, crcTable(), p[:n])
	c.left -= uint64(n)
	if err == io.EOF && c.left > 0 {
		return n, fmt.Errorf("a file has become shorter: %w", io.ErrUnexpectedEOF)
	}
	if err == io.EOF {
		err = nil
	}
	return n, err
}

func (c *checkpoint) openNext() error {
	f := c.files[0]
	path := c.s.o.FS.PathJoin(c.dir, f.Name)
	c.files = c.files[1:]
	file, err := c.s.o.FS.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	c.file, c.left, c.sum, c.check = file, f.Size, 0, c.s.beginCheck(path)
	return nil
}

func (c *checkpoint) closeFile() error {
	c.check.stop()
	err := c.file.Close()
	c.file = nil
	return err
}

// Close removes the checkpoint.
func (c *checkpoint) Close() error {
	var err error
	if c.file != nil {
		err = c.closeFile()
	}
	if err := errors.Join(err, c.s.o.FS.RemoveAll(c.dir)); err != nil {
		return c.s.o.fail(wrap("remove checkpoint", err))
	}
	c.files, c.head = nil, nil
	return nil
}

var _ io.ReadCloser = (*checkpoint)(nil)
