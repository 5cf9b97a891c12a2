// Section 4.2.1 of the Raft thesis has non-voters. raft v1.8.0 sends them uncommitted entries, and at most 64 for each round trip.

package replica

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxNonvoterEntries limits one request, together with maxRequestBytes.
	maxNonvoterEntries = 8_192
	// commitPause is how long a request to a non-voter waits if its first entry is not committed yet.
	commitPause = 10 * time.Millisecond
)

// fillForNonvoter replaces the entries of a request to a non-voter by all committed ones that fit. Raft continues after the last entry
// of the request.
//
// A standby can be far away, so it needs many entries for each round trip. A restore applies its whole log, so it must never get
// an entry that another leader may replace.
func (t *retryingTransport) fillForNonvoter(id raft.ServerID, args *raft.AppendEntriesRequest) {
	r := t.raft.Load()
	if r == nil || len(args.Entries) == 0 || !isNonvoter(r, id) {
		return
	}
	first := args.Entries[0].Index
	if first > args.LeaderCommitIndex {
		time.Sleep(commitPause)
	}
	commit := min(r.CommitIndex(), t.written())
	entries := t.readEntries(args.Entries, min(commit, first+maxNonvoterEntries-1))
	if r.CurrentTerm() != args.Term { // the commit index and the log may be those of another leader
		commit, entries = args.LeaderCommitIndex, nil
	}
	args.LeaderCommitIndex, args.Entries = commit, entries
}

func isNonvoter(r *raft.Raft, id raft.ServerID) bool {
	return slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id && s.Suffrage == raft.Nonvoter
	})
}

// readEntries cuts or continues successive entries, so that they end at last or soon after maxRequestBytes.
func (t *retryingTransport) readEntries(known []*raft.Log, last uint64) (entries []*raft.Log) {
	for index, bytes := known[0].Index, 0; index <= last && bytes <= maxRequestBytes; index++ {
		entry := &raft.Log{}
		if len(entries) < len(known) {
			entry = known[len(entries)]
		} else if t.getLog(index, entry) != nil { // it was compacted, and Raft notices that with its next request
			break
		}
		entries, bytes = append(entries, entry), bytes+plainBytes(entry)
	}
	return entries
}
