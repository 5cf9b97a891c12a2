package fsm

import (
	"hash/crc32"
	"sync"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// readTurns runs queries that read many records one at a time.
type readTurns struct {
	sync.Mutex
	callers [256]sync.Mutex // taken first, by a hash of the caller, so that callers take turns
}

// take waits for a caller's turn, and returns the function that ends it.
func (t *readTurns) take(p *fsmpb.Principal) (end func()) {
	hash := crc32.ChecksumIEEE(p.GetApiKey()) ^ crc32.ChecksumIEEE([]byte(p.GetSubject().GetId()))
	own := &t.callers[byte(p.GetUser())+byte(hash)]
	own.Lock()
	t.Lock()
	return func() {
		t.Unlock()
		own.Unlock()
	}
}

func (f *reader) turnsOf(q *fsmpb.Query) *readTurns {
	if q.GetSearchJobs() != nil {
		return &f.searches
	}
	return &f.peeks
}
