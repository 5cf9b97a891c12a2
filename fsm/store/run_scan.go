package store

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"
)

// runScan adds the records of runs to a scan.
type runScan struct {
	s            *scanner
	f            func(key, value []byte) bool
	lower, upper []byte

	heads    *pebble.Iterator
	separate *pebble.Iterator // for the values that are not in heads; nil until a run needs it

	run         run // at which heads is; without slots after the last one
	slot        int // the next one to pass on
	values      values
	hasValues   bool
	key, memory []byte // of the current record, and of values
}

// newRunScan begins at the first record between the bounds. Close it.
func newRunScan(s *scanner, lower, upper []byte) *runScan {
	c := &runScan{s: s, f: s.f, lower: lower, upper: upper}
	c.heads = s.iterate(inTable(tableRun, lower), endOfHeads(upper))
	switch {
	case s.ended:
	case s.d.step > 0:
		c.enter(c.heads.First())
	default:
		c.enter(c.heads.SeekGE(inTable(tableRun, upper)) || c.heads.Error() == nil && c.heads.Last())
	}
	return c
}

// endOfHeads returns a key above the heads of all runs that have keys below upper. If upper is
// inside a series, such a run can end anywhere in it.
func endOfHeads(upper []byte) []byte {
	n := seriesBytes(upper[0])
	var zeroTimeAndNumber [16]byte // with which the bounds of Timeline end
	if len(upper) <= n || upper[0] == tableTimeline && bytes.Equal(upper[n:], zeroTimeAndNumber[:]) {
		return inTable(tableRun, upper)
	}
	return afterRuns(upper[:n])
}

func (c *runScan) close() {
	c.s.close(c.heads)
	c.s.close(c.separate)
}

// enter goes to the run at which heads is, if it is valid.
func (c *runScan) enter(isValid bool) {
	c.run, c.hasValues = run{}, false
	if c.s.failed(c.heads.Error()) || !isValid {
		return
	}
	var err error
	if c.run, err = runAt(c.heads); c.s.failed(err) {
		return
	}
	if c.s.d.step > 0 {
		c.slot, _ = c.run.search(c.lower, 0)
	} else {
		end, _ := c.run.search(c.upper, 0)
		c.slot = end - 1
	}
}

// before passes on the records that come before a key, or all if it is nil. It returns false if the scan has ended.
func (c *runScan) before(key []byte) bool {
	for step := c.s.d.step; c.run.count > 0; {
		if c.slot < 0 || c.slot == c.run.count {
			c.enter(c.s.d.next(c.heads))
			continue
		}
		c.key = c.run.appendKey(c.key[:0], c.slot)
		if step > 0 && bytes.Compare(c.key, c.upper) >= 0 || step < 0 && bytes.Compare(c.key, c.lower) < 0 {
			c.run = run{}
			break
		}
		if key != nil && bytes.Compare(c.key, key)*step > 0 {
			break
		}
		if c.run.live.has(c.slot) && !(c.readValues() && c.f(c.key, c.values[c.slot])) {
			return false
		}
		c.slot += step
	}
	return !c.s.ended
}

// readValues returns false after an error.
func (c *runScan) readValues() bool {
	if c.hasValues {
		return true
	}
	encoded := c.run.inline
	if len(encoded) == 0 {
		if c.separate == nil {
			if c.separate = c.s.iterate(table(tableRunValues)); c.s.ended {
				return false
			}
		}
		var err error
		if c.memory, err = c.run.separateValues(c.separate, c.memory); c.s.failed(err) {
			return false
		}
		encoded = c.memory
	}
	c.hasValues = !c.s.failed(c.run.decodeValues(&c.values, encoded))
	return c.hasValues
}
