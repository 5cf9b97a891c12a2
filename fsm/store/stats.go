package store

import (
	"sync/atomic"
	"time"
)

// Stats are measurements since the store was opened.
type Stats struct {
	BytesReceived uint64        // of snapshots from other members
	BytesSent     uint64        // of snapshots to other members
	Installs      uint64        // snapshots that Restore has installed
	Flushes       uint64        // by snapshots, checkpoints and Close, without those of Pebble itself
	FlushTime     time.Duration // of all these flushes; 0 without Options.Now
	LastFlush     time.Duration
	DiskBytes     uint64 // size of the current state; 0 after Close
}

type counts struct {
	received, sent, installs, flushes, steps atomic.Uint64

	flushTime, lastFlush atomic.Int64 // ns
	arriving             atomic.Int64 // snapshots that are being received
}

// flushed counts a flush that took d.
func (c *counts) flushed(d time.Duration) {
	c.flushes.Add(1)
	c.flushTime.Add(int64(d))
	c.lastFlush.Store(int64(d))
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
		BytesSent:     s.counts.sent.Load(),
		Installs:      s.counts.installs.Load(),
		Flushes:       s.counts.flushes.Load(),
		FlushTime:     time.Duration(s.counts.flushTime.Load()),
		LastFlush:     time.Duration(s.counts.lastFlush.Load()),
	}
	if g, ok := s.tryAcquire(); ok {
		st.DiskBytes = g.db.Metrics().DiskSpaceUsage()
		g.release()
	}
	return st
}
