package store

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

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
	var runs *runScan
	if mayHaveRuns(lower, upper) {
		runs = newRunScan(s, lower, upper)
		defer runs.close()
		s.f = func(key, value []byte) bool { return runs.before(key) && f(key, value) }
	}
	if mayHaveBlocks(lower, upper) {
		s.scanBlocks(lower, upper)
	}
	if s.singlesBefore(nil) && runs != nil {
		runs.before(nil)
	}
	return errors.Join(s.err, it.Error())
}

// scanner merges single records and blocks. Its function f adds the runs.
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

func (s *scanner) close(it *pebble.Iterator) { s.failed(closeIterator(it)) }
