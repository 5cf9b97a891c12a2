package store

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// maxBufferBytes is the size limit of the write buffer. Consumers that keep up delete most messages before the buffer is full.
	maxBufferBytes = 2 << 20
	// valueShare says that one in so many bytes of a value counts. So the buffer can hold 16 MiB of large values.
	valueShare = 8
)

// writeBuffer holds writes that have not reached Pebble yet. A message that is sent, received and
// deleted soon never reaches Pebble. A crash loses the buffer, but the Raft log still has the
// entries.
//
// The buffer passes complete batches with their position to Pebble, so Pebble always holds a prefix
// of the log.
type writeBuffer struct {
	mu       sync.RWMutex
	writes   layer
	position Position // of the last batch
	passed   Position // of Pebble
	deleted  deletions
	splits   *splits
	sizes    Sizes
	least    atomic.Int32 // see packer; 0: no new blocks
}

// get returns the write of a key, or false if there is none.
func (w *writeBuffer) get(key []byte) (write, bool) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.writes.get(key)
}

// put takes the writes of a batch that ends at p. It reports whether the buffer is full.
func (w *writeBuffer) put(batch *layer, p Position) (full bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes.take(batch)
	w.position = p
	return w.writes.bytes > w.sizes.BufferBytes
}

// commit writes an indexed batch that ends at p to Pebble. The buffer must have been empty when the
// batch was created.
func (w *writeBuffer) commit(b *pebble.Batch, p Position) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.position = p
	return w.write(b)
}

// pass moves all writes to Pebble. If then is not nil, it is called before new writes can arrive.
func (w *writeBuffer) pass(db *pebble.DB, then func()) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.position.Index != w.passed.Index {
		b := db.NewBatchWithSize(w.writes.memory(), pebble.WithMaxRetainedSizeBytes(valueShare*maxBufferBytes))
		if err := w.packer(db, b).pass(&w.writes); err != nil {
			return err
		}
		if err := w.write(b); err != nil {
			return err
		}
		if err := b.Close(); err != nil {
			return err
		}
	}
	if then != nil {
		then()
	}
	return nil
}

func (w *writeBuffer) packer(from pebble.Reader, to *pebble.Batch) *packer {
	return &packer{from: from, to: to, least: cmp.Or(int(w.least.Load()), pageKeys+1), deleted: &w.deleted, splits: w.splits, sizes: w.sizes}
}

// write commits a Pebble batch that ends at w.position.
func (w *writeBuffer) write(b *pebble.Batch) error {
	if err := writePosition(b, w.position, w.passed); err != nil {
		return err
	}
	if err := b.Commit(pebble.NoSync); err != nil {
		return err
	}
	w.passed = w.position
	return nil
}
