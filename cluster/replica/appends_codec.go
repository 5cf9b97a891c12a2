package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

func encodeHeader(h raft.RPCHeader) *clusterpb.RaftHeader {
	return &clusterpb.RaftHeader{ProtocolVersion: int64(h.ProtocolVersion), Id: h.ID, Address: h.Addr}
}

func decodeHeader(h *clusterpb.RaftHeader) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(h.GetProtocolVersion()), ID: h.GetId(), Addr: h.GetAddress()}
}

// encodeAppend leaves out the deprecated field Leader, which repeats the address in the header.
func encodeAppend(a *raft.AppendEntriesRequest) *clusterpb.AppendRequest {
	r := &clusterpb.AppendRequest{
		Header: encodeHeader(a.RPCHeader), Term: a.Term, PreviousIndex: a.PrevLogEntry, PreviousTerm: a.PrevLogTerm,
		CommitIndex: a.LeaderCommitIndex, Entries: make([]*clusterpb.RaftEntry, len(a.Entries)),
	}
	for i, e := range a.Entries {
		r.Entries[i] = &clusterpb.RaftEntry{Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data, Extensions: e.Extensions}
		if !e.AppendedAt.IsZero() {
			r.Entries[i].AppendedNs = e.AppendedAt.UnixNano()
		}
	}
	return r
}

// decodeAppend returns a request whose entries share the memory of frame.
func decodeAppend(frame []byte) (*raft.AppendEntriesRequest, error) {
	var r clusterpb.AppendRequest
	if err := r.UnmarshalVTUnsafe(frame); err != nil {
		return nil, fmt.Errorf("decode AppendEntries: %w", err)
	}
	a := &raft.AppendEntriesRequest{
		RPCHeader: decodeHeader(r.Header), Term: r.Term, PrevLogEntry: r.PreviousIndex, PrevLogTerm: r.PreviousTerm,
		LeaderCommitIndex: r.CommitIndex,
	}
	for _, e := range r.Entries {
		entry := &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogType(e.Type), Data: e.Data[:len(e.Data):len(e.Data)], Extensions: e.Extensions}
		if e.AppendedNs != 0 {
			entry.AppendedAt = time.Unix(0, e.AppendedNs)
		}
		a.Entries = append(a.Entries, entry)
	}
	return a, nil
}

func encodeAppendResponse(r raft.RPCResponse) *clusterpb.AppendResponse {
	resp, ok := r.Response.(*raft.AppendEntriesResponse)
	if !ok || r.Error != nil {
		return &clusterpb.AppendResponse{Error: fmt.Sprint(r.Error)}
	}
	return &clusterpb.AppendResponse{
		Header: encodeHeader(resp.RPCHeader), Term: resp.Term, LastIndex: resp.LastLog, Success: resp.Success, NoRetryBackoff: resp.NoRetryBackoff,
	}
}

func decodeAppendResponse(frame []byte, into *raft.AppendEntriesResponse) error {
	var r clusterpb.AppendResponse
	if err := r.UnmarshalVTUnsafe(frame); err != nil {
		return fmt.Errorf("decode response to AppendEntries: %w", err)
	}
	if r.Error != "" {
		return errors.New(r.Error)
	}
	*into = raft.AppendEntriesResponse{
		RPCHeader: decodeHeader(r.Header), Term: r.Term, LastLog: r.LastIndex, Success: r.Success, NoRetryBackoff: r.NoRetryBackoff,
	}
	return nil
}
