package logstore

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"
)

// prezeroBytes is how far ahead of the log a segment is filled with zeros.
const prezeroBytes = 256 << 10

// A write with one part in largeWriteShare of these bytes adds no zeros, because they would serve too few syncs.
const largeWriteShare = 8

// prezeroingFS fills segments with zeros before the log needs them. Otherwise, each sync must also
// record that reserved blocks are now written, which takes longer. PostgreSQL does the same with
// wal_init_zero. The price is that every block is written twice.
type prezeroingFS struct {
	types.VFS
	zeros []byte // read only
}

func newPrezeroingFS(below types.VFS, ahead int) prezeroingFS {
	return prezeroingFS{VFS: below, zeros: make([]byte, ahead)}
}

// Create implements types.VFS.
func (f prezeroingFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := f.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return &prezeroingFile{WritableFile: file, zeros: f.zeros, size: int64(size)}, nil
}

// OpenWriter implements types.VFS.
func (f prezeroingFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := f.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &prezeroingFile{WritableFile: file, zeros: f.zeros, size: info.Size()}, nil
}

// prezeroingFile is an append-only file with reserved space.
type prezeroingFile struct {
	types.WritableFile
	zeros  []byte // written in advance
	size   int64  // reserved bytes
	zeroed int64  // end of the written part
	synced bool   // the file and its directory, at least once
}

// Sync implements types.WritableFile.
func (f *prezeroingFile) Sync() error {
	if f.synced {
		return syncData(f.WritableFile)
	}
	err := f.WritableFile.Sync()
	f.synced = err == nil
	return err
}

// WriteAt implements io.WriterAt.
func (f *prezeroingFile) WriteAt(p []byte, offset int64) (int, error) {
	n, err := f.WritableFile.WriteAt(p, offset)
	end := offset + int64(n)
	if err != nil || end <= f.zeroed {
		return n, err
	}
	if n >= len(f.zeros)/largeWriteShare {
		f.zeroed = end
		return n, nil
	}
	f.zeroed = max(end, min(end+int64(len(f.zeros)), f.size))
	if _, err := f.WritableFile.WriteAt(f.zeros[:f.zeroed-end], end); err != nil {
		return n, err
	}
	return n, nil
}
