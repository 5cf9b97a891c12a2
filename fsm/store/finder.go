package store

import (
	"bytes"
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2"
)

// finder reads single keys from Pebble. It holds on to its runs and its last block, because the next key is often in the same one.
type finder struct {
	runs runCache

	key    []byte // of the head; empty: it has no block
	live   slots
	values values
	pinned io.Closer // keeps the memory of the last value or block
}

// find returns the value of a key. It is valid until the next call or release. If r can change, see runCache,
// and the value can be as old as the first call.
func (f *finder) find(r pebble.Reader, key []byte) (value []byte, ok bool, err error) {
	if value, ok, err = f.runs.find(r, key); ok || err != nil {
		return value, ok, err
	}
	return f.findOutsideRuns(r, key)
}

func (f *finder) findOutsideRuns(r pebble.Reader, key []byte) (value []byte, ok bool, err error) {
	var b [32]byte
	if isInBlocks(key) {
		wanted, slot := headKey(b[:0], key), slotOf(key)
		if !f.live.has(slot) || !bytes.Equal(wanted, f.key) {
			f.key = append(f.key[:0], wanted...)
			if err := f.readBlock(r, slot); err != nil {
				return nil, false, err
			}
		}
		if f.live.has(slot) {
			return f.values[slot], true, nil
		}
	}
	f.key = append(f.key[:0], key...) // a copy, so that the caller's key can stay on the stack
	return f.pin(r, f.key)
}

func (f *finder) pin(r pebble.Reader, key []byte) (value []byte, ok bool, err error) {
	if err := f.release(); err != nil {
		return nil, false, err
	}
	if value, f.pinned, err = r.Get(key); errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	return value, err == nil, err
}

func (f *finder) release() (err error) {
	if f.live = 0; f.pinned != nil {
		err, f.pinned = f.pinned.Close(), nil
	}
	return err
}

// copyOf returns a copy of the value of a key, or nil.
func copyOf(r pebble.Reader, key []byte) ([]byte, error) {
	if seriesOf(key) == nil && !isInBlocks(key) {
		return get(r, string(key))
	}
	var f finder
	value, ok, err := f.find(r, key)
	if ok {
		value = append([]byte{}, value...)
	}
	return value, errors.Join(err, f.release())
}
