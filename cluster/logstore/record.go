package logstore

import (
	"encoding/binary"
	"encoding/json" // v2 would change the stored text, whose keys are sorted
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"
	berrors "go.etcd.io/bbolt/errors"
)

// recordKey is the key of the record with Raft's term and vote. The backends have no checksums for
// such values, and a node that forgets its vote could vote twice. One record with a checksum is
// valid, damaged or missing.
const recordKey = "record"

// record holds Raft's stable values: the term and the vote.
type record struct {
	mu     sync.Mutex
	values map[string][]byte // replaced, never changed
}

// load reads the record from the backend.
func (r *record) load(b backend) error {
	raw, err := b.Get([]byte(recordKey))
	if len(raw) == 0 && (err == nil || err.Error() == errNotFound.Error()) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read stable values: %w", err)
	}
	values, err := decodeRecord(raw)
	if err != nil {
		return err
	}
	r.values = values
	return nil
}

func (r *record) get(key []byte) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v, ok := r.values[string(key)]
	if !ok {
		return nil, errNotFound
	}
	return v, nil
}

// set changes a value after write has made the record durable.
func (r *record) set(key, value []byte, write func(raw []byte) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	values := map[string][]byte{}
	maps.Copy(values, r.values)
	values[string(key)] = value
	raw, err := encodeRecord(values)
	if err == nil {
		err = write(raw)
	}
	if err == nil {
		r.values = values
	}
	return err
}

// encodeRecord encodes values after their CRC-32C checksum.
func encodeRecord(values map[string][]byte) ([]byte, error) {
	body, err := json.Marshal(values)
	if err != nil {
		return nil, fmt.Errorf("encode stable values: %w", err)
	}
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	return append(binary.BigEndian.AppendUint32(nil, sum), body...), nil
}

func decodeRecord(raw []byte) (values map[string][]byte, err error) {
	if len(raw) >= checksumBytes && binary.BigEndian.Uint32(raw) == crc32.Checksum(raw[checksumBytes:], crc32.MakeTable(crc32.Castagnoli)) {
		err = json.Unmarshal(raw[checksumBytes:], &values)
	} else {
		err = errors.New("wrong checksum")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: raft's term and vote: %w", ErrDamaged, err)
	}
	return values, nil
}

// ErrDamaged is the cause of errors about damaged files.
var ErrDamaged = errors.New("the log is damaged")

const checksumBytes = 4

// checksum returns the CRC-32C of an entry. bolt has no checksums for data, and raft-wal checks its
// own only during a repair.
func checksum(l *raft.Log, extensions []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	sum := crc32.Update(crc32.Checksum(head[:], table), table, extensions)
	return crc32.Update(sum, table, l.Data)
}

// addChecksums returns copies of entries with a checksum after their extensions. It also normalises
// times and empty data, which the backends would change.
func addChecksums(logs []*raft.Log) []*raft.Log {
	copies := make([]raft.Log, len(logs))
	all := make([]*raft.Log, len(logs))
	for i, l := range logs {
		copies[i] = *l
		copies[i].AppendedAt = l.AppendedAt.UTC()
		if len(l.Data) == 0 {
			copies[i].Data = nil
		}
		copies[i].Extensions = binary.BigEndian.AppendUint32(l.Extensions[:len(l.Extensions):len(l.Extensions)], checksum(l, l.Extensions))
		all[i] = &copies[i]
	}
	return all
}

// verifyChecksum checks an entry and removes its checksum.
func verifyChecksum(index uint64, l *raft.Log) error {
	if l.Index != index {
		return fmt.Errorf("%w: it contains entry %[3]d instead of entry %[2]d", ErrDamaged, index, l.Index)
	}
	end := len(l.Extensions) - checksumBytes
	if end < 0 || binary.BigEndian.Uint32(l.Extensions[end:]) != checksum(l, l.Extensions[:end]) {
		return fmt.Errorf("%w: entry %d has a wrong checksum", ErrDamaged, index)
	}
	l.Extensions = withoutChecksum(l.Extensions)
	return nil
}

// withoutChecksum returns the original extensions.
func withoutChecksum(sealed []byte) []byte {
	if end := len(sealed) - checksumBytes; end > 0 {
		return sealed[:end:end]
	}
	return nil
}

// markDamaged wraps an error as ErrDamaged, unless it comes from the system or from a lock.
func markDamaged(err error) error {
	var system syscall.Errno
	if err == nil || errors.Is(err, ErrDamaged) || errors.Is(err, berrors.ErrTimeout) || errors.As(err, &system) && system != syscall.ENOENT {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// recoverPanics runs f and returns panics as errors. bolt panics on damaged files, or reads beyond
// the end of the mapped file.
func recoverPanics(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	return f()
}
