package cluster

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// wait is Read for a query with a wait time. It continues with the next leader, and ends early if this node is stopping.
func (n *Node) wait(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	until := time.Now().Add(time.Duration(q.WaitMs) * time.Millisecond)
	if peek := q.GetPeekMessages(); peek.GetKey() != "" && !peek.ForKey || q.GetGetSet() != nil {
		var err error
		if q, err = n.byID(ctx, q); err != nil {
			return nil, err
		}
	}
	var failing time.Time // since when no leader has accepted it
	for {
		began := time.Now()
		attempt := &fsmpb.Query{Principal: q.Principal, Op: q.Op, WaitMs: max(1, time.Until(until).Milliseconds())}
		resp, err := n.request(ctx, &clusterpb.Request{Id: n.lastWait.Add(1), Op: &clusterpb.Request_Wait{Wait: attempt}})
		if err == nil {
			return resp.GetRead(), errcode.Of(resp.GetRead().GetError())
		}
		if failing.IsZero() || time.Since(began) > leaderWait/2 { // it has waited on a leader, and not for a quorum check
			failing = time.Now()
		}
		if final(err) || time.Since(failing) > leaderWait || !n.pause(ctx) {
			return nil, n.explainRead(err)
		}
	}
}

// byID returns a query for the job that has the key of q now, or for the set that has its name. Others can take both during the wait.
func (n *Node) byID(ctx context.Context, q *fsmpb.Query) (*fsmpb.Query, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	q = proto.CloneOf(q)
	q.WaitMs = 0
	found, err := n.Read(ctx, q)
	if err != nil {
		return nil, err
	}
	if set := q.GetGetSet(); set != nil {
		set.Id = found.GetSet().GetId()
		return q, nil
	}
	peek := q.GetPeekMessages()
	peek.Number, peek.Key, peek.Group = found.GetPeek().GetMessages()[0].GetNumber(), "", ""
	return q, nil
}

// handleWait holds a query on the leader. Its caller can cancel it like a long poll.
func (n *Node) handleWait(stream context.Context, sender string, l *replica.Leadership, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	w := &replica.Wait{Query: req.GetWait()}
	release := n.held.hold(sender == n.directory.ID, heldKey{stream, req.Id}, func() { l.EndWait(w) })
	w.Respond = func(result *fsmpb.QueryResult, err *errcode.Error) {
		release()
		if err != nil {
			respond(failed(err))
			return
		}
		respond(&clusterpb.Response{Result: &clusterpb.Response_Read{Read: result}})
	}
	l.Wait(w)
}

// heldKey identifies a long poll or a wait by its stream and its number there.
type heldKey struct {
	stream context.Context
	id     uint64
}

// heldRequests are the long polls and waits on this leader. Each heldKey has a *func() that ends
// its request early.
type heldRequests struct{ sync.Map }

// hold records how to end a request early. Call release before the response. Retries use another stream, so the request ends with its own.
func (h *heldRequests) hold(isLocal bool, key heldKey, cancel func()) (release func()) {
	h.Store(key, &cancel)
	if isLocal { // Node.local watches the context itself
		return func() { h.CompareAndDelete(key, &cancel) }
	}
	forget := context.AfterFunc(key.stream, func() { h.cancel(key) })
	return func() {
		forget()
		h.CompareAndDelete(key, &cancel)
	}
}

// cancel ends a long poll or a wait whose client has disconnected or whose node is stopping. If a receive was proposed already, the node
// of the client returns the messages.
func (h *heldRequests) cancel(key heldKey) {
	if cancel, ok := h.LoadAndDelete(key); ok {
		(*cancel.(*func()))()
	}
}
