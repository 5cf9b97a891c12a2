// Section 3.3 of the Raft thesis has servers repeat their requests. raft v1.8.0 sends a vote request
// or TimeoutNow once, and never checks the connections in its pool.

package replica

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// redialingTransport opens new connections for rare requests. Heartbeats do not use the pool of
// the library, so a pooled connection can be as old as the last election, and its member may have
// restarted since then.
type redialingTransport struct {
	memberTransport
	ctx    context.Context // ends all new connections
	stream raft.StreamLayer
	log    hclog.Logger
}

// RequestPreVote implements raft.WithPreVote.
func (t redialingTransport) RequestPreVote(id raft.ServerID, at raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.twice(func(via memberTransport) error { return via.RequestPreVote(id, at, args, resp) })
}

// RequestVote implements raft.Transport.
func (t redialingTransport) RequestVote(id raft.ServerID, at raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.twice(func(via memberTransport) error { return via.RequestVote(id, at, args, resp) })
}

// TimeoutNow implements raft.Transport.
func (t redialingTransport) TimeoutNow(id raft.ServerID, at raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.twice(func(via memberTransport) error { return via.TimeoutNow(id, at, args, resp) })
}

// staleConnectionTime is the time in which a request fails on a connection that was dead before.
// After a slower failure, the election or transfer of that request is over.
const staleConnectionTime = time.Second

// twice repeats a failed request on a new connection. The pool comes first, because a new
// connection takes three more round trips, which may not fit into an election on a slow link.
func (t redialingTransport) twice(request func(memberTransport) error) error {
	began := time.Now()
	err := request(t.memberTransport)
	if err == nil || time.Since(began) > staleConnectionTime {
		return err
	}
	return t.onNewConnection(raftTimeout, request)
}

func (t redialingTransport) onNewConnection(timeout time.Duration, request func(memberTransport) error) error {
	ctx, cancel := context.WithCancel(t.ctx)
	defer cancel()
	own := newRaftTransport(dialOnly{t.stream, ctx, make(chan struct{})}, timeout, t.log)
	own.TimeoutScale = timeoutScale
	return errors.Join(request(own), own.Close())
}
