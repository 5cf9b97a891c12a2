// Sections 4.1 and 4.2.2 of the Raft thesis differ from raft v1.8.0: a server votes without a look
// at its configuration, and a removed one is a candidate until its removal is committed. Without
// these rules, a majority can be left without a leader. docs/decisions/membership.md explains why
// the corrections are safe.

package replica

import (
	"slices"

	"github.com/hashicorp/raft"
)

// withholdRemoval ends a request before the uncommitted entry that removes its receiver. With that
// entry, the receiver would be no candidate, and would not vote for the shorter logs of the others.
func withholdRemoval(receiver raft.ServerID, args *raft.AppendEntriesRequest) {
	isReceiver := func(s raft.Server) bool { return s.ID == receiver }
	for i, e := range args.Entries {
		// A configuration of an earlier term can be older than the receiver's membership.
		pending := e.Type == raft.LogConfiguration && e.Term == args.Term && e.Index > args.LeaderCommitIndex
		if pending && !slices.ContainsFunc(raft.DecodeConfiguration(e.Data).Servers, isReceiver) {
			args.Entries = args.Entries[:i]
			return
		}
	}
}

// admitCandidate lets a vote request pass Raft's check that the candidate is a voter. The entry that
// promoted the candidate may not have reached this node. Raft uses the ID of a request only for
// that check, and records its vote under Addr.
func (t *retryingTransport) admitCandidate(rpc raft.RPC) {
	var header *raft.RPCHeader
	switch request := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		header = &request.RPCHeader
	case *raft.RequestVoteRequest:
		header = &request.RPCHeader
	}
	r := t.raft.Load()
	if header == nil || r == nil {
		return
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			header.ID = []byte(s.ID)
			return
		}
	}
}
