package replica

import (
	"sync"

	"github.com/hashicorp/raft"
)

// entrySizes remembers how large the latest entries are. Compaction would otherwise read each large entry again.
type entrySizes struct {
	mu   sync.Mutex
	ring [4096]entrySize // by index
}

type entrySize struct{ index, bytes uint64 }

func (s *entrySizes) note(logs []*raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range logs {
		s.ring[l.Index%uint64(len(s.ring))] = entrySize{l.Index, uint64(len(l.Data))}
	}
}

func (s *entrySizes) of(index uint64) (bytes uint64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.ring[index%uint64(len(s.ring))]
	return e.bytes, e.index == index
}

// sizeOf returns the bytes of an entry's data.
func (l *leaderLog) sizeOf(index uint64) (uint64, error) {
	if bytes, known := l.sizes.of(index); known {
		return bytes, nil
	}
	var entry raft.Log
	err := l.GetLog(index, &entry)
	return uint64(len(entry.Data)), err
}
