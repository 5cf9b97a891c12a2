package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// repairTail does what raft-wal's own recovery omits, before raft-wal opens the log:
//
//   - It rejects a log that is damaged in the middle. raft-wal would drop all entries after the
//     damage.
//   - It fills an incomplete write at the end with zeros. raft-wal would leave it and read it
//     together with the next batch.
//   - It seals the last segment if a crash came between sealing it and recording that. raft-wal
//     would reject every append.
//   - It rejects an invalid list of segments. raft-wal would delete all segments that are not
//     listed.
func repairTail(dir string) (err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*"+walSuffix))
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, walMetaFile)); errors.Is(err, os.ErrNotExist) && len(files) == 0 {
		return nil
	} else if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %s is missing, and there are segments", ErrDamaged, walMetaFile)
	} else if err != nil {
		return err
	}
	if err := checkBolt(filepath.Join(dir, walMetaFile), metadb.MetaBucket, metadb.StableBucket); err != nil {
		return err
	}
	var meta metadb.BoltMetaDB
	list, err := meta.Load(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, meta.Close()) }()
	if len(list.Segments) == 0 {
		if len(files) > 0 {
			return fmt.Errorf("%w: %s names no segment, and there are some", ErrDamaged, walMetaFile)
		}
		return nil
	}
	if err := checkSegments(list); err != nil {
		return fmt.Errorf("%w: the list of segments in %s: %w", ErrDamaged, dir, err)
	}
	tail := list.Segments[len(list.Segments)-1]
	path := filepath.Join(dir, segment.FileName(tail))
	found, err := zeroTornWrite(path)
	if errors.Is(err, os.ErrNotExist) {
		return checkUnnamed(dir, tail)
	}
	if err != nil {
		return err
	}
	if found.index == 0 { // a crash can leave a new segment short, which would later look like a cut
		return os.Truncate(path, max(int64(tail.SizeLimit), int64(found.end)))
	}
	sealTail(&list, found)
	return meta.CommitState(list)
}

// sealTail marks the last segment as sealed and adds an empty one. raft-wal creates its file.
func sealTail(list *types.PersistentState, found batches) {
	tail := &list.Segments[len(list.Segments)-1]
	now := time.Now()
	tail.SealTime = now
	tail.MaxIndex = tail.BaseIndex + uint64(found.entries) - 1
	tail.IndexStart = uint64(found.index)
	next := types.SegmentInfo{
		ID:         list.NextSegmentID,
		BaseIndex:  tail.MaxIndex + 1,
		MinIndex:   tail.MaxIndex + 1,
		Codec:      tail.Codec,
		CreateTime: now,
		SizeLimit:  tail.SizeLimit,
	}
	list.NextSegmentID++
	list.Segments = append(list.Segments, next)
}

// zeroTornWrite fills everything after the last complete batch with zeros. It returns what the
// segment contains.
func zeroTornWrite(path string) (found batches, err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return batches{}, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	used, err := usedBytes(f)
	if err != nil || used == 0 {
		return batches{}, err
	}
	b, err := syscall.Mmap(int(f.Fd()), 0, int(used), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return batches{}, fmt.Errorf("map %s: %w", path, err)
	}
	found, damaged := readBatches(b)
	rest := len(bytes.TrimRight(b[found.end:], "\x00"))
	if err := syscall.Munmap(b); err != nil {
		return batches{}, fmt.Errorf("unmap %s: %w", path, err)
	}
	if damaged {
		return batches{}, fmt.Errorf("%w: %s cannot be read after byte %d, but intact entries follow", ErrDamaged, path, found.end)
	}
	if rest == 0 {
		return found, nil
	}
	if _, err := f.WriteAt(make([]byte, rest), int64(found.end)); err != nil {
		return batches{}, err
	}
	return found, f.Sync()
}

// checkSegments validates raft-wal's list of segments, which has no checksum. raft-wal would delete
// segments because of a wrong line.
func checkSegments(s types.PersistentState) error {
	for i, seg := range s.Segments {
		last := i == len(s.Segments)-1
		switch {
		case seg.BaseIndex == 0 || seg.MinIndex < seg.BaseIndex:
			return fmt.Errorf("segment %d begins at entry %d, and with entry %d", seg.ID, seg.BaseIndex, seg.MinIndex)
		case seg.SealTime.IsZero() != last:
			return fmt.Errorf("segment %d (%d of %d): every segment except the last must be sealed", seg.ID, i+1, len(s.Segments))
		case !last && seg.MinIndex > seg.MaxIndex, last && seg.MaxIndex != 0:
			return fmt.Errorf("segment %d has the entries %d to %d", seg.ID, seg.MinIndex, seg.MaxIndex)
		case last && seg.ID+1 != s.NextSegmentID:
			return fmt.Errorf("the last segment is %d and the next one will be %d", seg.ID, s.NextSegmentID)
		}
		if i == 0 {
			continue
		}
		if before := s.Segments[i-1]; seg.BaseIndex != before.MaxIndex+1 || seg.MinIndex != seg.BaseIndex || seg.ID <= before.ID {
			return fmt.Errorf("segment %d begins at entry %d, behind segment %d, which ends with entry %d", seg.ID, seg.MinIndex, before.ID, before.MaxIndex)
		}
	}
	return nil
}

// checkUnnamed rejects a directory if the last segment is missing but another file has its ID. That
// file has lost its correct name.
func checkUnnamed(dir string, last types.SegmentInfo) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), fmt.Sprintf("-%016x%s", last.ID, walSuffix)) {
			return fmt.Errorf("%w: %s is not in the list of segments", ErrDamaged, filepath.Join(dir, e.Name()))
		}
	}
	return nil
}

// The layout of raft-wal's segments: a header, then frames with a header of eight bytes and a
// payload padded to a multiple of eight. A commit frame ends each batch and contains the CRC-32C of
// the batch.
const (
	segmentHeader = 32
	frameHeader   = 8
	frameEntry    = 1
	frameIndex    = 2
	frameCommit   = 3
)

// batches describes the complete batches at the beginning of a segment.
type batches struct {
	end     int // where the last one ends
	entries int
	index   int // position of the index of a sealed segment, or 0
}

// readBatches reads a segment up to the first incomplete batch. damaged is set if complete batches
// follow: a crash can only cut the last batch short.
func readBatches(b []byte) (all batches, damaged bool) {
	start, frames := 0, segmentHeader // the header belongs to the first batch
	for {
		next, ok := readBatch(b, start, frames)
		if !ok {
			break
		}
		all.end, all.entries, all.index = next.end, all.entries+next.entries, next.index
		start, frames = next.end, next.end
	}
	for at := max(start, segmentHeader) + frameHeader; at+frameHeader <= len(b); at += frameHeader {
		if b[at] != frameEntry || b[at+1]|b[at+2]|b[at+3] != 0 {
			continue
		}
		if _, ok := readBatch(b, at, at); ok { // the end of the previous batch may be damaged
			return all, true
		}
	}
	return all, false
}

// readBatch reads the batch whose checksum covers the bytes from start and whose frames begin at
// frames.
func readBatch(b []byte, start, frames int) (batch batches, whole bool) {
	for at := frames; at+frameHeader <= len(b); {
		value := binary.LittleEndian.Uint32(b[at+4:])
		switch b[at] {
		case frameEntry, frameIndex:
			size := frameHeader + (int(value)+frameHeader-1)/frameHeader*frameHeader
			if size > len(b)-at {
				return batches{}, false
			}
			if b[at] == frameEntry {
				batch.entries++
			} else {
				batch.index = at + frameHeader
			}
			at += size
		case frameCommit:
			batch.end = at + frameHeader
			return batch, crc32.Checksum(b[start:at], crc32.MakeTable(crc32.Castagnoli)) == value && at > frames
		default:
			return batches{}, false
		}
	}
	return batches{}, false
}
