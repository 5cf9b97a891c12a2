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
func (c *coalescer) mayOverlap() bool {
	isLittle := c.inFlight < maxOverlapping && c.flyingBytes+c.bytes < overlapBytes
	return c.inFlight > 0 && isLittle && c.isDistant != nil && c.isDistant()
}

// diskIsFree runs when the leader has written log entries.
func (r *Replica) diskIsFree() {
	l := r.leadership.Load()
	if l == nil {
		return
	}
	c := l.writes
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing = false
	if c.mayPropose() {
		c.turn.Signal()
	}
}
