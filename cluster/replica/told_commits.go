package replica

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// commitInterval is the shortest time between two commit indexes that a follower gets with small requests.
	commitInterval = 25 * time.Millisecond
	// smallRequestBytes is the size from which the work on an entry costs more than starting a batch.
	smallRequestBytes = 4 << 10
)

// toldCommits lets followers apply small entries in batches, which takes less CPU time. No confirmation waits for a follower to
// apply an entry, and without traffic a follower learns of a commit only after Tuning.Commit anyway.
type toldCommits struct {
	mu sync.Mutex
	at map[raft.ServerID]time.Time // when each follower has last got the commit index
}

// withhold removes the commit index from a small request, unless the follower's is older than commitInterval.
func (t *toldCommits) withhold(id raft.ServerID, args *raft.AppendEntriesRequest) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if isSmall(args.Entries) && now.Sub(t.at[id]) < commitInterval {
		args.LeaderCommitIndex = 0 // Raft ignores an index below the one that it knows
		return
	}
	if t.at == nil {
		t.at = map[raft.ServerID]time.Time{}
	}
	t.at[id] = now
}

func isSmall(entries []*raft.Log) bool {
	return len(entries) == 1 && entries[0].Type == raft.LogCommand && len(entries[0].Data) < smallRequestBytes
}
