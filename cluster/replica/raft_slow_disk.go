// Works around https://github.com/hashicorp/raft/issues/503 in raft v1.8.0.

package replica

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// slowWriteTimeout is the time after which the leader lets another node lead.
const slowWriteTimeout = time.Second

// errSlowDisk fails all requests of a leader whose disk hangs.
var errSlowDisk = errors.New("this leader or its disk hangs, so it lets another node lead")

// confirmedEntries records which entries of a term the followers have written.
type confirmedEntries struct {
	mu   sync.Mutex
	term uint64
	last map[raft.ServerID]uint64
}

func (c *confirmedEntries) add(id raft.ServerID, term, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.term != term {
		c.term, c.last = term, map[raft.ServerID]uint64{}
	}
	c.last[id] = index
}

// byMajority reports whether a majority of the voters has written an entry, without this node.
func (c *confirmedEntries) byMajority(servers []raft.Server, term, index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	voters, have := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if c.term == term && c.last[s.ID] >= index {
			have++
		}
	}
	return have > voters/2
}

// silent reports whether this leader stops sending, so that the others elect a new leader. It does
// so after Resign, or if they have written the entry that its own disk still writes. Otherwise all disks may be
// slow, and an election would not help.
func (t *retryingTransport) silent(term uint64) bool {
	if t.resignedTerm.Load() == term {
		return true
	}
	first, r := t.hanging(), t.raft.Load()
	return first > 0 && r != nil && t.confirmed.byMajority(r.GetConfiguration().Configuration().Servers, term, first)
}
