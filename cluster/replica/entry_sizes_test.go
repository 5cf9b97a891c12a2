package replica

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestSizesOfEntriesFollowTheLog(t *testing.T) {
	var s entrySizes
	s.note([]*raft.Log{{Index: 1, Data: []byte("a")}, {Index: 2, Data: []byte("ab")}})
	s.note([]*raft.Log{{Index: 2, Data: []byte("of a new leader")}, {Index: uint64(len(s.ring)) + 1}})
	if _, known := s.of(1); known {
		t.Error("an entry has the size of a later one")
	}
	if bytes, known := s.of(2); !known || bytes != 15 {
		t.Errorf("a replaced entry has %d bytes", bytes)
	}
}
