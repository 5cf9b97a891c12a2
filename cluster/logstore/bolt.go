package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

const (
	boltFile = "raft.db"
	// boltLockWait limits the wait for bolt's own file lock. The lock of the directory is held
	// already, so it should be free.
	boltLockWait = time.Second
)

// openBolt opens the log file. A new file gets its final name when it is complete, because bolt
// cannot open an incomplete one.
func openBolt(dir string) (backend, error) {
	path := filepath.Join(dir, boltFile)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		if err := createBolt(path); err != nil {
			return nil, fmt.Errorf("create log file: %w", err)
		}
	} else if err != nil {
		return nil, err
	}
	if err := checkBolt(path, logsBucket, confBucket); err != nil {
		return nil, err
	}
	return newBolt(path)
}

func createBolt(path string) error {
	temp := path + ".tmp"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	b, err := newBolt(temp)
	if err != nil {
		return err
	}
	if err := b.Close(); err != nil {
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

func newBolt(path string) (*raftboltdb.BoltStore, error) {
	return raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        boltLockWait,
			NoFreelistSync: true, // otherwise every commit writes the free list, which never shrinks
			FreelistType:   bbolt.FreelistMapType,
		},
		MsgpackUseNewTimeFormat: true,
	})
}

// entryChunks returns chunks with this number of entries.
func entryChunks(entries uint64) chunker {
	return func(from, to uint64) (uint64, error) { return min(to, from+entries-1), nil }
}

// The buckets of raft-boltdb: entries by index, and stable values.
const (
	logsBucket = "logs"
	confBucket = "conf"
)

// checkBolt checks all pages of a file, which must contain the given buckets. bolt checks them too,
// but a damaged page panics in its own goroutine. It also trusts the number of keys in a page, so a
// damaged number could hide the last entries.
func checkBolt(path string, buckets ...string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: boltLockWait})
	if err != nil {
		return err
	}
	err = recoverPanics(func() error {
		return db.View(func(tx *bbolt.Tx) error { return walkBolt(tx, path, buckets) })
	})
	return errors.Join(err, db.Close())
}

// lastTransaction returns the number of the last complete transaction in a file.
func lastTransaction(path string) (last uint64, err error) {
	if info, err := os.Stat(path); err == nil && info.Size() == 0 {
		return 0, fmt.Errorf("%s is empty", path)
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: boltLockWait})
	if err != nil {
		return 0, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	err = db.View(func(tx *bbolt.Tx) error { last = uint64(tx.ID()); return nil })
	return last, errors.Join(err, db.Close())
}

func walkBolt(tx *bbolt.Tx, path string, buckets []string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	size := tx.DB().Info().PageSize
	w := boltWalk{file: f, pageSize: size, pages: uint64(tx.Size()) / uint64(size), seen: map[uint64]bool{}}
	found := map[string]bool{}
	err = w.page(uint64(tx.Cursor().Bucket().Root()), nil, nil, func(name, value []byte, bucket bool) error {
		if !bucket || len(value) < boltHeader {
			return fmt.Errorf("%w: %q is no bucket", ErrDamaged, name)
		}
		found[string(name)] = true
		return w.bucket(string(name), value)
	})
	for _, name := range buckets {
		if err == nil && !found[name] {
			err = fmt.Errorf("%w: there is no bucket %q", ErrDamaged, name)
		}
	}
	return err
}

// bucket checks a bucket. Its value begins with the number of its root page, or with 0 if the page
// is in the value itself.
func (w *boltWalk) bucket(name string, value []byte) error {
	last := uint64(0)
	leaf := func(key, _ []byte, bucket bool) error {
		if bucket {
			return fmt.Errorf("%w: %q holds a bucket", ErrDamaged, name)
		}
		if name != logsBucket {
			return nil
		}
		if len(key) != 8 || last > 0 && binary.BigEndian.Uint64(key) != last+1 {
			return fmt.Errorf("%w: entry %x follows entry %x", ErrDamaged, key, last)
		}
		last = binary.BigEndian.Uint64(key)
		return nil
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return w.page(root, nil, nil, leaf)
	}
	return w.elements(value[boltHeader:], 0, nil, nil, leaf)
}

// The layout of bolt's pages in native byte order. The header has 16 bytes: page number, flags at
// 8, count at 10, and the number of overflow pages at 12. Elements of 16 bytes follow, then their
// data. Each element has the offset of its data, relative to itself.
const (
	boltHeader  = 16
	boltElement = 16
	boltBranch  = 1
	boltLeaf    = 2
)

// boltWalk checks all pages that are in use.
type boltWalk struct {
	file     io.ReaderAt
	pageSize int
	pages    uint64 // number of pages in the file
	seen     map[uint64]bool
}

// leafFunc is called for each key.
type leafFunc func(key, value []byte, bucket bool) error

// page checks a page and its children. The keys must be at least lower and below upper, unless
// these are nil.
func (w *boltWalk) page(id uint64, lower, upper []byte, leaf leafFunc) error {
	b, err := w.read(id)
	if err != nil {
		return err
	}
	return w.elements(b, id, lower, upper, leaf)
}

// read returns a page with its overflow pages. Each page may be used only once.
func (w *boltWalk) read(id uint64) ([]byte, error) {
	b := make([]byte, w.pageSize)
	if id < 2 || id >= w.pages {
		return nil, fmt.Errorf("%w: there is no page %d", ErrDamaged, id)
	}
	if _, err := w.file.ReadAt(b, int64(id)*int64(w.pageSize)); err != nil {
		return nil, markDamaged(fmt.Errorf("page %d: %w", id, err))
	}
	more := uint64(binary.NativeEndian.Uint32(b[12:]))
	if id+more >= w.pages {
		return nil, fmt.Errorf("%w: page %d has %d more", ErrDamaged, id, more)
	}
	for i := id; i <= id+more; i++ {
		if w.seen[i] {
			return nil, fmt.Errorf("%w: page %d is used twice", ErrDamaged, i)
		}
		w.seen[i] = true
	}
	if more == 0 {
		return b, nil
	}
	b = make([]byte, (int(more)+1)*w.pageSize)
	if _, err := w.file.ReadAt(b, int64(id)*int64(w.pageSize)); err != nil {
		return nil, markDamaged(fmt.Errorf("page %d: %w", id, err))
	}
	return b, nil
}

// elements checks the content of a page.
func (w *boltWalk) elements(b []byte, id uint64, lower, upper []byte, leaf leafFunc) error {
	if len(b) < boltHeader {
		return fmt.Errorf("%w: page %d is too short", ErrDamaged, id)
	}
	flags, count := binary.NativeEndian.Uint16(b[8:]), int(binary.NativeEndian.Uint16(b[10:]))
	if binary.NativeEndian.Uint64(b) != id || flags != boltLeaf && flags != boltBranch || flags == boltBranch && count == 0 {
		return fmt.Errorf("%w: page %d does not hold what it says", ErrDamaged, id)
	}
	keys := make([][]byte, 0, count+1)
	values := make([][]byte, 0, count)
	for i := range count {
		key, value, err := boltData(b, id, flags, i, count)
		if err != nil {
			return err
		}
		if i > 0 && bytes.Compare(keys[i-1], key) >= 0 || lower != nil && bytes.Compare(key, lower) < 0 || upper != nil && bytes.Compare(key, upper) >= 0 {
			return fmt.Errorf("%w: the keys of page %d are out of order", ErrDamaged, id)
		}
		keys, values = append(keys, key), append(values, value)
	}
	if count == 0 && len(b) >= boltHeader+boltElement && !bytes.Equal(b[boltHeader:boltHeader+boltElement], make([]byte, boltElement)) {
		return fmt.Errorf("%w: page %d holds more than it says", ErrDamaged, id)
	}
	keys = append(keys, upper)
	for i := range count {
		at := boltHeader + i*boltElement
		var err error
		if flags == boltLeaf {
			err = leaf(keys[i], values[i], binary.NativeEndian.Uint32(b[at:]) != 0)
		} else {
			err = w.page(binary.NativeEndian.Uint64(b[at+8:]), keys[i], keys[i+1], leaf)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// boltData returns the data of an element. The data of all elements is contiguous and follows the
// last element.
func boltData(b []byte, id uint64, flags uint16, i, count int) (key, value []byte, err error) {
	at := boltHeader + i*boltElement
	if boltHeader+count*boltElement > len(b) {
		return nil, nil, fmt.Errorf("%w: page %d can't hold %d keys", ErrDamaged, id, count)
	}
	field := func(n int) int { return int(binary.NativeEndian.Uint32(b[at+n:])) }
	where, keySize, valueSize := field(0), field(4), 0
	if flags == boltLeaf {
		where, keySize, valueSize = field(4), field(8), field(12)
	}
	start := at + where
	if start+keySize+valueSize > len(b) || i == 0 && where != count*boltElement {
		return nil, nil, fmt.Errorf("%w: page %d does not hold its key %d", ErrDamaged, id, i)
	}
	return b[start : start+keySize], b[start+keySize : start+keySize+valueSize], nil
}
