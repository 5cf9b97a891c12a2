package store

import (
	"bytes"
	"sync"
)

// A long queue gets new blocks at its end while it loses those at its beginning. One file with both would overlap all files between
// them, and Pebble would write the whole backlog again. So a flush begins a new file where the new blocks of a busy queue begin.

const (
	// minSplitBlocks is the number of blocks of one queue in one pass from which the queue is busy.
	minSplitBlocks = 16
	// maxSplits is the number of keys that are remembered.
	maxSplits = 32
	// queueBytes is the length of the part of a valuesKey that names the queue.
	queueBytes = 10
)

// splits has the keys at which files end. Any goroutine may use it.
type splits struct {
	mu    sync.Mutex
	keys  [][]byte // from oldest to newest
	fresh int      // the last ones belong to the current memtable
}

// note learns that a pass has written blocks from a key on.
func (s *splits) note(first []byte, blocks int) {
	if blocks < minSplitBlocks {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.keys[len(s.keys)-s.fresh:] {
		if bytes.Equal(key[:queueBytes], first[:queueBytes]) {
			return
		}
	}
	s.keys = append(s.keys[max(0, len(s.keys)+1-maxSplits):], bytes.Clone(first))
	s.fresh = min(s.fresh+1, maxSplits)
}

// flushBegins learns that the next blocks go to another memtable.
func (s *splits) flushBegins() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fresh = 0
}

// end returns the key before which a file ends that begins with a key. Each table has its own files.
func (s *splits) end(first []byte) []byte {
	end := []byte{first[0] + 1}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.keys {
		if bytes.Compare(first, key) < 0 && bytes.Compare(key, end) < 0 {
			end = key
		}
	}
	return end
}
