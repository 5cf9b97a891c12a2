package replica

import (
	"sync/atomic"
	"time"
)

// replayCost estimates how long a start after a crash would need to apply the log. Short jobs never
// fill a memtable, so without an early flush, that time grows until the next snapshot.
type replayCost struct {
	// inherited is the last log entry at the start. These entries cause no flush: if one of them
	// meets a bug, "restore --before-entry" must still be able to drop those before it.
	inherited uint64
	sum       atomic.Int64
}

// add counts the time for a batch of entries that ends at an index.
func (c *replayCost) add(index uint64, took time.Duration) {
	if index > c.inherited {
		c.sum.Add(int64(took))
	}
}

// takeIfAbove reports whether a flush is due, and then begins a new count. A limit of 0 means never.
func (c *replayCost) takeIfAbove(limit time.Duration) bool {
	if limit == 0 || time.Duration(c.sum.Load()) < limit {
		return false
	}
	c.sum.Store(0)
	return true
}
