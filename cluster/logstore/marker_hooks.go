package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// commit runs a transaction on a bolt file, and records its number. The backends hide that number,
// so it comes from the file's two meta pages, which are both valid after a commit.
func (m *marker) commit(name string, transaction func() error) error {
	const pageSizeAt, numberAt = 24, 64
	m.commits.Lock()
	defer m.commits.Unlock()
	if err := transaction(); err != nil {
		return err
	}
	f, err := os.Open(filepath.Join(filepath.Dir(m.file.Name()), name))
	if err != nil {
		return err
	}
	var first, second [numberAt + 8]byte
	_, err1 := f.ReadAt(first[:], 0)
	_, err2 := f.ReadAt(second[:], int64(binary.NativeEndian.Uint32(first[pageSizeAt:])))
	if err := errors.Join(err1, err2, f.Close()); err != nil {
		return err
	}
	number := binary.NativeEndian.Uint64
	return m.advance(position{transaction: max(number(first[numberAt:]), number(second[numberAt:]))})
}

// markedBolt advances the marker after each write of the bolt backend.
type markedBolt struct {
	backend
	marker *marker
}

func (b markedBolt) StoreLogs(logs []*raft.Log) error {
	return b.marker.commit(boltFile, func() error { return b.backend.StoreLogs(logs) })
}

func (b markedBolt) DeleteRange(from, to uint64) error {
	return b.marker.commit(boltFile, func() error { return b.backend.DeleteRange(from, to) })
}

func (b markedBolt) Set(key, value []byte) error {
	return b.marker.commit(boltFile, func() error { return b.backend.Set(key, value) })
}

// markedMeta advances the marker after each write to walMetaFile.
type markedMeta struct {
	types.MetaStore
	marker *marker
}

func (s markedMeta) CommitState(list types.PersistentState) error {
	return s.marker.commit(walMetaFile, func() error { return s.MetaStore.CommitState(list) })
}

func (s markedMeta) SetStable(key, value []byte) error {
	return s.marker.commit(walMetaFile, func() error { return s.MetaStore.SetStable(key, value) })
}

// markedFS advances the marker after each sync of a segment.
type markedFS struct {
	types.VFS
	marker *marker
}

func (f markedFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	file, err := f.VFS.Create(dir, name, size)
	return f.marked(name, file, err)
}

func (f markedFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := f.VFS.OpenWriter(dir, name)
	return f.marked(name, file, err)
}

func (f markedFS) marked(name string, file types.WritableFile, err error) (types.WritableFile, error) {
	var first, id uint64
	if err == nil {
		_, err = fmt.Sscanf(name, segmentName, &first, &id)
	}
	return &markedSegment{file, f.marker, position{segments: id + 1}}, err
}

type markedSegment struct {
	types.WritableFile
	marker  *marker
	written position
}

func (s *markedSegment) WriteAt(p []byte, offset int64) (int, error) {
	s.written.bytes = uint64(offset) + uint64(len(p))
	return s.WritableFile.WriteAt(p, offset)
}

func (s *markedSegment) Sync() error {
	if err := s.WritableFile.Sync(); err != nil {
		return err
	}
	return s.marker.advance(s.written)
}
