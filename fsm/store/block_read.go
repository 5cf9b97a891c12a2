package store

import (
	"bytes"
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2"
)

// finder reads single keys from Pebble. It holds on to its last block, because the next key is often in the same one.
type finder struct {
	key    []byte // of the head; empty: it has no block
	live   slots
	values values
	pinned io.Closer // keeps the memory of the last value or block
}

// find returns the value of a key. It is valid until the next call or release. If r can change, the value can be as old as the first call.
func (f *finder) find(r pebble.Reader, key []byte) (value []byte, ok bool, err error) {
	var b [32]byte
	if isPacked(key) {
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

// readBlock reads the block of f.key if it has the slot.
func (f *finder) readBlock(r pebble.Reader, slot int) error {
	for missing := slots(0); ; {
		b, ok, err := f.pin(r, f.key)
		if !ok {
			return err
		}
		h, err := decodeHead(f.key, b)
		if err != nil || !h.live.has(slot) {
			return err
		}
		if b = h.values; len(b) == 0 {
			if b, ok, err = f.pin(r, valuesKey(nil, f.key[1:], h.stored)); err != nil {
				return err
			}
			if !ok && missing != h.stored { // the block was written again between the two reads
				missing = h.stored
				continue
			}
		}
		f.live = h.live
		return f.values.decode(f.key, h.stored, b)
	}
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
	if !isPacked(key) {
		return get(r, string(key))
	}
	var f finder
	value, ok, err := f.find(r, key)
	if ok {
		value = append([]byte{}, value...)
	}
	return value, errors.Join(err, f.release())
}

// mayHaveBlocks reports whether a range of keys touches a table that has blocks.
func mayHaveBlocks(lower, upper []byte) bool {
	touches := func(t byte) bool {
		return bytes.Compare(lower, []byte{t + 1}) < 0 && bytes.Compare(upper, []byte{t}) > 0
	}
	return touches(tableMessage) || touches(tableReady)
}

// direction is that of a scan.
type direction struct {
	first, next func(*pebble.Iterator) bool
	step        int
}

var (
	forward  = direction{(*pebble.Iterator).First, (*pebble.Iterator).Next, 1}
	backward = direction{(*pebble.Iterator).Last, (*pebble.Iterator).Prev, -1}
)

// scan calls f for the keys of r from lower to below upper, until f returns false. It does not see later writes.
func scan(r pebble.Reader, lower, upper []byte, d direction, f func(key, value []byte) bool) error {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	return scanWith(it, lower, upper, d, f)
}

// scanWith is scan with an iterator that has the bounds. It closes it, also if f panics.
func scanWith(it *pebble.Iterator, lower, upper []byte, d direction, f func(key, value []byte) bool) (err error) {
	defer func() { err = errors.Join(err, it.Close()) }()
	return scanOpen(it, lower, upper, d, f)
}

// scanOpen is scanWith, but leaves the iterator open.
func scanOpen(it *pebble.Iterator, lower, upper []byte, d direction, f func(key, value []byte) bool) error {
	s := &scanner{singles: it, valid: d.first(it), d: d, f: f}
	if mayHaveBlocks(lower, upper) {
		s.scanBlocks(lower, upper)
	}
	s.singlesBefore(nil)
	return errors.Join(s.err, it.Error())
}

// scanner merges single records and blocks.
type scanner struct {
	singles *pebble.Iterator
	valid   bool // singles is at a record that f has not seen
	d       direction
	f       func(key, value []byte) bool
	ended   bool
	err     error
}

// singlesBefore passes on the single records that come before a key, or all if it is nil. It returns false if the scan has ended.
func (s *scanner) singlesBefore(key []byte) bool {
	for !s.ended && s.valid && (key == nil || bytes.Compare(s.singles.Key(), key)*s.d.step < 0) {
		value, err := s.singles.ValueAndErr()
		if s.ended = s.failed(err) || !s.f(s.singles.Key(), value); !s.ended {
			s.valid = s.d.next(s.singles)
		}
	}
	return !s.failed(s.singles.Error())
}

// failed records an error, and reports whether the scan has ended.
func (s *scanner) failed(err error) bool {
	if err != nil && s.err == nil {
		s.err, s.ended = err, true
	}
	return s.ended
}

// iterate returns an iterator that sees the same state as that of the single records.
func (s *scanner) iterate(lower, upper []byte) *pebble.Iterator {
	it, err := s.singles.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: lower, UpperBound: upper}})
	s.failed(err)
	return it
}

func (s *scanner) close(it *pebble.Iterator) {
	if it != nil {
		s.failed(errors.Join(it.Error(), it.Close()))
	}
}

func (s *scanner) scanBlocks(lower, upper []byte) {
	first := append([]byte{tableHead}, lower...)
	for _, length := range []int{17, 19} { // lower can be inside a block
		if len(lower) >= length && isPacked(lower[:length]) {
			first = headKey(nil, lower[:length])
		}
	}
	heads := s.iterate(first, append([]byte{tableHead}, upper...))
	defer s.close(heads)
	var others *pebble.Iterator // for the values that are not in heads
	defer func() { s.close(others) }()
	var all values
	var key []byte
	for ok := !s.ended && s.d.first(heads); ok; ok = !s.ended && s.d.next(heads) {
		key = append(key[:0], heads.Key()[1:]...)
		b, err := heads.ValueAndErr()
		if s.failed(err) {
			return
		}
		h, err := decodeHead(key, b)
		if s.failed(err) {
			return
		}
		if b = h.values; len(b) == 0 {
			if others == nil {
				if others = s.iterate(table(tableValues)); s.ended {
					return
				}
			}
			if others.SeekPrefixGE(valuesKey(nil, key, h.stored)) {
				b, err = others.ValueAndErr()
			}
		}
		if !s.failed(err) && (others == nil || !s.failed(others.Error())) && !s.failed(all.decode(key, h.stored, b)) {
			s.scanBlock(key, h.live, &all, lower, upper)
		}
	}
}

// scanBlock passes on the live values between the bounds. It changes key.
func (s *scanner) scanBlock(key []byte, live slots, all *values, lower, upper []byte) {
	last := len(key) - 1
	for i := range pageKeys {
		slot := i
		if s.d.step < 0 {
			slot = pageKeys - 1 - i
		}
		if key[last] = key[last]&^(pageKeys-1) | byte(slot); !live.has(slot) || bytes.Compare(key, lower) < 0 || bytes.Compare(key, upper) >= 0 {
			continue
		}
		if s.ended = !s.singlesBefore(key) || !s.f(key, all[slot]); s.ended {
			return
		}
	}
}
