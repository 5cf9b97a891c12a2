package store

import "sync/atomic"

// Stats are measurements since the store was opened.
type Stats struct {
	BytesReceived uint64 // of snapshots from other members
	Installs      uint64 // snapshots that Restore has installed
	Flushes       uint64 // by snapshots, checkpoints and Close, without those of Pebble itself
	DiskBytes     uint64 // size of the current state; 0 after Close
}

type counts struct {
	received, installs, flushes, steps atomic.Uint64

	arriving atomic.Int64 // snapshots that are being received
}

// ReceivingSnapshot reports whether a snapshot is being received, and the bytes of all snapshots so far.
func (s *Store) ReceivingSnapshot() (bytes uint64, now bool) {
	now = s.counts.arriving.Load() > 0
	return s.counts.received.Load(), now
}

// Steps grows while a batch makes progress: with each of its reads from Pebble, scans, commits and calls of Step. Readers do not change it.
func (s *Store) Steps() uint64 { return s.counts.steps.Load() }

// Stats returns the current measurements.
func (s *Store) Stats() Stats {
	st := Stats{
		BytesReceived: s.counts.received.Load(),
		Installs:      s.counts.installs.Load(),
		Flushes:       s.counts.flushes.Load(),
	}
	if g, ok := s.tryAcquire(); ok {
		st.DiskBytes = g.db.Metrics().DiskSpaceUsage()
		g.release()
	}
	return st
}

// IsBusy reports whether a pass to Pebble, a flush or a compaction is under way.
func (s *Store) IsBusy() bool {
	g := s.acquire()
	defer g.release()
	g.buffer.mu.RLock()
	isPassing := g.buffer.older != nil
	g.buffer.mu.RUnlock()
	m := g.db.Metrics()
	return isPassing || m.Flush.NumInProgress > 0 || m.Compact.NumInProgress > 0
}
