package logstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft-wal/types"
)

// roomySegments is the free space, in segments, from which a new segment reserves its blocks.
const roomySegments = 8

// sparseFS reserves no space for new segments on a nearly full disk. A node with 60 MiB free could
// otherwise create no segment of 64 MiB, and so could not even log the purge that frees its disk.
type sparseFS struct{ types.VFS }

// Create implements types.VFS.
func (f sparseFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil || disk.Bavail*uint64(disk.Bsize) >= roomySegments*size {
		return f.VFS.Create(dir, name, size)
	}
	file, err := f.VFS.Create(dir, name, 0)
	if err != nil {
		return nil, err
	}
	if err := os.Truncate(filepath.Join(dir, name), int64(size)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// usedBytes returns a length after which a segment has only zeros, and which cuts no frame header.
// The rest must not be mapped, because on tmpfs, reading a mapped hole takes space.
func usedBytes(segment *os.File) (int64, error) {
	const chunkBytes = 64 << 10
	info, err := segment.Stat()
	if err != nil {
		return 0, err
	}
	chunk, zeros := make([]byte, chunkBytes), make([]byte, chunkBytes)
	for end := info.Size(); end > 0; {
		start := (end - 1) / chunkBytes * chunkBytes
		n, err := segment.ReadAt(chunk[:end-start], start)
		if err != nil || !bytes.Equal(chunk[:n], zeros[:n]) {
			return end, err
		}
		end = start
	}
	return 0, nil
}
