package replica

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// commitInterval is the shortest time between two commit indexes that a follower gets together with commands.
const commitInterval = 25 * time.Millisecond

// toldCommits lets followers apply entries in batches. That takes less CPU time, because a batch writes the record of a queue once,
// and nothing for a job that also ends in it. No confirmation waits for a follower to apply an entry, and without traffic a follower
// learns of a commit only after Tuning.Commit anyway.
type toldCommits struct {
	mu sync.Mutex
	at map[raft.ServerID]time.Time // when each follower has last got the commit index
}

// withhold removes the commit index from a request with commands, unless the follower's is older than commitInterval.
func (t *toldCommits) withhold(id raft.ServerID, args *raft.AppendEntriesRequest) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if onlyCommands(args.Entries) && now.Sub(t.at[id]) < commitInterval {
		args.LeaderCommitIndex = 0 // Raft ignores an index below the one that it knows
		return
	}
	if t.at == nil {
		t.at = map[raft.ServerID]time.Time{}
	}
	t.at[id] = now
}

// onlyCommands reports whether there are entries, and none of them changes the leader or the members.
func onlyCommands(entries []*raft.Log) bool {
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}
