package logstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"
)

// A log that has lost its end looks like one whose last write was torn. But only a torn write was
// never confirmed. To tell them apart, a node records in a small file how far its log is synced.
//
// The marker is written after the sync, so it is never ahead of an intact log, and no write has to
// wait until the marker is synced, too. It has positions in the files instead of a Raft index,
// because these only grow, even while a release that ignores the marker replaces log entries.

const markerFile = "synced"

// position is the content of the marker.
type position struct {
	transaction uint64 // the last one in boltFile or walMetaFile, which has the term and the vote
	segments    uint64 // one more than the ID of the newest segment that is synced at its full size
	bytes       uint64 // synced bytes of that segment
}

const positionBytes = 24

// readMarker returns false if the marker is missing or damaged.
func readMarker(dir string) (position, bool) {
	b, err := os.ReadFile(filepath.Join(dir, markerFile))
	if err != nil || len(b) < positionBytes+checksumBytes ||
		binary.BigEndian.Uint32(b[positionBytes:]) != crc32.ChecksumIEEE(b[:positionBytes]) {
		return position{}, false
	}
	number := binary.BigEndian.Uint64
	return position{number(b), number(b[8:]), number(b[16:])}, true
}

// marker writes markerFile. Any goroutine may use it.
type marker struct {
	file    *os.File
	commits sync.Mutex // held during a bolt transaction, whose meta page is not yet synced
	syncs   sync.WaitGroup

	mu     sync.Mutex
	at     position
	failed error // of a sync in the background
}

// openMarker makes sure that dir durably has a valid marker.
func openMarker(dir string) (*marker, error) {
	file, err := os.OpenFile(filepath.Join(dir, markerFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	m := &marker{file: file}
	m.at, _ = readMarker(dir)
	if err := errors.Join(m.advance(position{}), file.Sync(), SyncDir(dir)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return m, nil
}

// advance records the parts of a position that are newer. A new segment is also synced in the
// background, so that its size reveals a cut even if a power failure loses the later positions.
func (m *marker) advance(to position) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at.transaction = max(m.at.transaction, to.transaction)
	if to.segments > m.at.segments {
		m.at.segments, m.at.bytes = to.segments, 0
		defer m.syncs.Go(m.sync)
	}
	m.at.bytes = max(m.at.bytes, to.bytes)
	b := make([]byte, 0, positionBytes+checksumBytes)
	for _, number := range []uint64{m.at.transaction, m.at.segments, m.at.bytes} {
		b = binary.BigEndian.AppendUint64(b, number)
	}
	_, err := m.file.WriteAt(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)), 0)
	return errors.Join(m.failed, err)
}

func (m *marker) sync() {
	err := m.file.Sync()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failed = errors.Join(m.failed, err)
}

// close accepts a nil marker.
func (m *marker) close() error {
	if m == nil {
		return nil
	}
	m.syncs.Wait()
	return m.file.Close()
}
