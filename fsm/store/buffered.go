package store

import (
	"bufio"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableWriteBytes is the size of the writes to a new table. Pebble itself makes a system call for every 4 KiB.
const tableWriteBytes = 128 << 10

// bufferedFS buffers the tables that Pebble creates. Pebble only appends to them, and reads them after Close.
type bufferedFS struct{ vfs.FS }

// Create implements vfs.FS.
func (b bufferedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := b.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, tableSuffix) {
		return f, err
	}
	return bufferedFile{f, bufio.NewWriterSize(f, tableWriteBytes)}, nil
}

// Unwrap implements vfs.FS.
func (b bufferedFS) Unwrap() vfs.FS { return b.FS }

// bufferedFile is a vfs.File that writes its buffer before each sync.
type bufferedFile struct {
	vfs.File
	buffer *bufio.Writer
}

func (f bufferedFile) Write(p []byte) (int, error) { return f.buffer.Write(p) }
func (f bufferedFile) Sync() error                 { return errors.Join(f.buffer.Flush(), f.File.Sync()) }
func (f bufferedFile) SyncData() error             { return errors.Join(f.buffer.Flush(), f.File.SyncData()) }
func (f bufferedFile) Close() error                { return errors.Join(f.buffer.Flush(), f.File.Close()) }

func (f bufferedFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}
