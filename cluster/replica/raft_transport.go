// Works around https://github.com/hashicorp/raft/issues/695 and https://github.com/hashicorp/raft/issues/612 in raft v1.8.0.

package replica

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/transport"
)

// retryInterval is the pause between two attempts to reach a member.
const retryInterval = 100 * time.Millisecond

// maxRequestBytes limits one AppendEntries, which must arrive within raftTimeout. It counts
// uncompressed bytes, because it also limits the work that can wait for a follower's state machine.
const maxRequestBytes = 1 << 20

// retryingTransport retries AppendEntries every 100 ms until the follower responds, leaves the
// cluster or the term ends. Raft's own back-off can reach ten seconds, in which a returned follower
// would receive nothing. Heartbeats are not retried, because Raft must notice when they fail.
type retryingTransport struct {
	memberTransport
	raft    atomic.Pointer[raft.Raft] // set after Raft has started
	written func() uint64             // leaderLog.written
	hanging func() uint64             // leaderLog.hanging
	getLog  func(uint64, *raft.Log) error

	entriesOfRaft int // the most entries that Raft puts into a request

	connect   func(raft.ServerAddress) (*transport.FrameConn, error) // for pipelines; nil: none
	isDistant func() bool

	confirmed confirmedEntries
	commits   toldCommits

	resignedTerm atomic.Uint64 // see Replica.Resign
}

// memberTransport is the interface that Raft needs.
type memberTransport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// SetHeartbeatHandler implements raft.Transport. Raft handles heartbeats outside its main loop,
// which may then append an entry under the wrong term (hashicorp/raft#695). So heartbeats that
// change the term or the state are skipped, and the next AppendEntries has the same effect.
func (t *retryingTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.memberTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		a, r := rpc.Command.(*raft.AppendEntriesRequest), t.raft.Load()
		if r != nil && r.State() == raft.Follower && r.CurrentTerm() == a.Term {
			handle(rpc)
			return
		}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: a.RPCHeader, Term: a.Term}, nil)
	})
}

// AppendEntries implements raft.Transport.
func (t *retryingTransport) AppendEntries(id raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		if t.silent(args.Term) {
			return errSlowDisk
		}
		return t.memberTransport.AppendEntries(id, at, args, resp)
	}
	t.refill(args)
	t.prepare(id, args)
	return t.retry(id, at, args, resp)
}

// appendEntries is the most entries in a request to a voter.
const appendEntries = 64

// refill adds the entries that Raft has left out because of a memory limit, as far as they are
// small. With six entries for each round trip, a distant voter would never catch up.
func (t *retryingTransport) refill(args *raft.AppendEntriesRequest) {
	r, count := t.raft.Load(), len(args.Entries)
	if r == nil || count == 0 || count != t.entriesOfRaft || count == appendEntries {
		return
	}
	entries := t.readEntries(args.Entries, min(r.LastIndex(), args.Entries[0].Index+appendEntries-1))
	if r.CurrentTerm() == args.Term { // otherwise the log may be that of another leader
		args.Entries = entries
	}
}

// prepare decides which entries and which commit index a member gets.
func (t *retryingTransport) prepare(id raft.ServerID, args *raft.AppendEntriesRequest) {
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, t.written())
	t.fillForNonvoter(id, args)
	withholdRemoval(id, args)
	args.Entries = args.Entries[:entriesPerRequest(args.Entries)]
	t.commits.withhold(id, args)
}

// entriesPerRequest returns how many entries fit into maxRequestBytes, but at least one. Raft sends
// the rest with the next request.
func entriesPerRequest(entries []*raft.Log) int {
	bytes := 0
	for i, e := range entries {
		if bytes += plainBytes(e); bytes > maxRequestBytes && i > 0 {
			return i
		}
	}
	return len(entries)
}

// errSnapshotDropped makes Raft open another snapshot.
var errSnapshotDropped = errors.New("the member was unreachable, and gets a newer snapshot")

// InstallSnapshot first sends a heartbeat, because a snapshot cannot be retried. If that fails, it waits for the member without the
// snapshot, whose files would keep the disk space of deleted messages. Raft closes the snapshot again, which does no harm.
func (t *retryingTransport) InstallSnapshot(id raft.ServerID, at raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: args.RPCHeader, Term: args.Term}
	if t.AppendEntries(id, at, heartbeat, new(raft.AppendEntriesResponse)) == nil {
		return t.memberTransport.InstallSnapshot(id, at, args, resp, data)
	}
	if snapshot, ok := data.(io.Closer); ok {
		_ = snapshot.Close() // the store reports a failure to Fatal
	}
	return cmp.Or(t.retry(id, at, heartbeat, new(raft.AppendEntriesResponse)), errSnapshotDropped)
}

func (t *retryingTransport) retry(id raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	for {
		*resp = raft.AppendEntriesResponse{}
		err, began := errSlowDisk, time.Now()
		if !t.silent(args.Term) {
			err = t.memberTransport.AppendEntries(id, at, args, resp)
		}
		if n := len(args.Entries); err == nil && resp.Success && n > 0 {
			t.confirmed.add(id, args.Term, args.Entries[n-1].Index)
		}
		if err == nil || !t.shouldRetry(id, args.Term) {
			return err
		}
		if time.Since(began) >= raftTimeout { // the link may be too slow for the whole request
			args.Entries = args.Entries[:(len(args.Entries)+1)/2]
		}
		time.Sleep(retryInterval)
	}
}

// shouldRetry reports whether this node leads in the term and id is still a member.
func (t *retryingTransport) shouldRetry(id raft.ServerID, term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term &&
		slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// isHeartbeat uses the same criteria as Raft.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// newRaftTransport allows one request in flight. With more, one rejected AppendEntries stops
// replication to that member forever (hashicorp/raft#611 and #612). See pipeline instead.
func newRaftTransport(stream raft.StreamLayer, timeout time.Duration, log hclog.Logger) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream, MaxPool: 3, MaxRPCsInFlight: 1, Timeout: timeout, Logger: log, MsgpackUseNewTimeFormat: true,
	})
}
