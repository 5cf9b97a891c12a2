package replica

const (
	// maxOverlapping limits the small log entries in flight between distant nodes. It also limits
	// the syncs, which cloud disks count: if a commit takes 3 ms, entries are 0.75 ms apart on average.
	maxOverlapping = 4
	// overlapBytes limits the commands that wait or are in flight. With more, larger entries gain
	// more time than earlier ones.
	overlapBytes = 16 << 10
)

// mayOverlap reports whether the next log entry waits only for the leader's disk, and not for a commit.
//
// The entry must be as large as the average one in flight. Otherwise the first three commands of a
// burst would each get an entry with its syncs, and all later ones would wait for a commit.
func (c *coalescer) mayOverlap() bool {
	isLittle := c.inFlight < maxOverlapping && c.flyingBytes+c.bytes < overlapBytes
	isEven := (len(c.queue)-c.patient)*c.inFlight >= c.flyingUrgent
	return c.inFlight > 0 && isLittle && isEven && c.isDistant != nil && c.isDistant()
}

// countUrgent leaves out receives and patient commands, which usually join the entry of a send.
func countUrgent(batch []proposal) (n int) {
	for i := range batch {
		if !batch[i].patient && batch[i].leases == 0 {
			n++
		}
	}
	return n
}

// diskIsFree runs when the leader has written log entries.
func (r *Replica) diskIsFree() {
	if l := r.leadership.Load(); l != nil {
		l.writes.diskIsFree()
	}
}

func (c *coalescer) diskIsFree() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing = false
	if c.mayPropose() {
		c.turn.Signal()
	}
}
