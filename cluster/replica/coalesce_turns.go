package replica

import (
	"time"

	"github.com/fastqueue/fastqueue/cluster/internal/turns"
)

const (
	// smallEntryBytes is the size up to which a log entry hardly delays the next one.
	smallEntryBytes = 64 << 10
	// companyTime is how long a cluster counts as shared after commands of two callers.
	companyTime = 5 * time.Second
)

// submit queues a command at the turn of its caller.
func (l *Leadership) submit(p proposal) {
	p.Class = turns.ClassOf(p.data)
	l.writes.submit(p)
}

// cost converts the command's shares of all three limits of a log entry into bytes.
func (p *proposal) cost() int {
	const perCommand, perLease = maxEntryBytes / maxEntryCommands, maxEntryBytes / maxEntryLeases
	return len(p.data) + perCommand + int(p.leases)*perLease
}

func bytesOf(batch []proposal) (size int) {
	for i := range batch {
		size += len(batch[i].data)
	}
	return size
}

// nextEntry returns how many commands and bytes the next log entry takes from the queue.
//
// A command of any size can join a small entry. Small commands sort before a large one, so they
// would otherwise keep it out of one nearly empty entry after another.
func (c *coalescer) nextEntry() (n, size int) {
	onlySmall := c.keepsPlaceFree()
	var leases int64
	for ; n < min(len(c.queue), maxEntryCommands); n++ {
		grown := size + len(c.queue[n].data)
		fits := grown <= maxEntryBytes || size <= smallEntryBytes
		if onlySmall {
			fits = grown <= smallEntryBytes
		}
		leases += c.queue[n].leases
		if n > 0 && (!fits || leases > maxEntryLeases) {
			break
		}
		size = grown
	}
	return n, size
}

// keepsPlaceFree reports whether the next log entry must be small. On a shared cluster, only one
// oversized entry is in flight, so that a small command waits for one of them and not for three.
func (c *coalescer) keepsPlaceFree() bool {
	return c.flyingBytes > maxEntryBytes && time.Since(c.company.changed) < companyTime
}

// company knows when a command last had another caller than the command before it.
type company struct {
	caller  uint64
	changed time.Time
}

func (c *company) add(caller uint64) {
	if caller == 0 || caller == c.caller {
		return
	}
	if c.caller != 0 {
		c.changed = time.Now()
	}
	c.caller = caller
}
