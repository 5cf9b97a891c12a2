package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// Keys, leases and finished jobs expire in about the order of their numbers, so timers read many
// neighbouring records, and look for many that are gone. One scan of a page costs far less than
// its 64 single reads. So after a few ascending reads in a page, a batch reads the rest of it.

const (
	// readsBeforeScan is the number of ascending reads in one page of which the last becomes a scan.
	readsBeforeScan = 3
	// After a page with more than busyPageReads, the first read in the next page is a scan.
	busyPageReads = 8
	// readAheadBytes limits the values that one scan keeps.
	readAheadBytes = 64 << 10
)

// readAhead is a copy of what Pebble has in a part of one page. It lies below the write buffer, so
// only a write to Pebble outdates it. Only Raft's FSM goroutine uses it.
type readAhead struct {
	page    []byte // key of slot 0
	version uint64 // see writeBuffer.lookUp
	reads   int    // in ascending order
	slot    int    // of the latest read
	pause   uint64 // scans to leave out

	known, present slots
	values         values // parts of memory
	memory         []byte
}

// readAheadOf returns the readAhead for the table of a key, or nil if the table has none.
func (g *generation) readAheadOf(key []byte) *readAhead {
	for i, t := range [len(g.ahead)]byte{tableMessage, tableState, tableTimeline, tableIndexOf} {
		if key[0] == t {
			return &g.ahead[i]
		}
	}
	return nil
}

// note records a read, and reports whether it should be a scan.
func (a *readAhead) note(key []byte, version uint64, after int) bool {
	slot := slotOf(key)
	if !isInPage(a.page, key) || version != a.version {
		a.page, a.version = appendPageKey(a.page[:0], key), version
		wasBusy := a.reads > busyPageReads
		a.reads, a.slot, a.known = 0, -1, 0
		if wasBusy {
			a.reads = after - 1
		}
	}
	switch {
	case slot < a.slot:
		a.reads = 1
	case slot > a.slot:
		a.reads++
	default:
		return false
	}
	a.slot = slot
	isDue := a.reads == after && !a.known.has(slot)
	if isDue && a.pause > 0 {
		a.pause--
		return false
	}
	return isDue
}

// fill reads the page from the latest slot on, as far as the values fit. Unlike a single read, a
// scan also passes the values below deletions. If those are large, a pause limits the average cost.
func (a *readAhead) fill(db *pebble.DB) error {
	last := len(a.page) - 1
	lower, upper := append([]byte{}, a.page...), append(append([]byte{}, a.page...), 0)
	lower[last] |= byte(a.slot)
	upper[last] |= pageKeys - 1
	a.known, a.present, a.memory = ^slots(0)<<a.slot, 0, a.memory[:0]
	clear(a.values[:])
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	err = scanOpen(it, lower, upper, forward, func(key, value []byte) bool {
		if len(key) != len(a.page) {
			return true
		}
		slot, at := slotOf(key), len(a.memory)
		if at+len(value) > readAheadBytes {
			a.known &= 1<<slot - 1
			return false
		}
		a.memory = append(a.memory, value...)
		a.values[slot] = a.memory[at:]
		a.present |= 1 << slot
		return true
	})
	cost := it.Stats().InternalStats
	a.pause = max(cost.ValueBytes, cost.BlockBytes-cost.BlockBytesInCache) / readAheadBytes
	return errors.Join(err, it.Close())
}

// readStored reads a key that neither the batch nor the write buffer has.
func (b *Batch) readStored(key []byte, version uint64) ([]byte, bool) {
	a, slot := b.g.readAheadOf(key), slotOf(key)
	if a != nil && a.note(key, version, b.s.o.Sizes.ReadsBeforeScan) {
		b.Step()
		b.s.must("read", a.fill(b.g.db))
	}
	switch {
	case a == nil || !a.known.has(slot):
		return b.read(b.g.db, key)
	case a.present.has(slot):
		return b.keep(a.values[slot]), true
	}
	return nil, false
}
