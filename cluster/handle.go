package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/cluster/internal/pressure"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Handle responds to a request of another member or of this node itself. Members never forward a
// request twice: a node that does not lead returns an error. Handle does not block.
func (n *Node) Handle(ctx context.Context, sender string, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	if query := req.GetListWorkers(); query != nil { // also while starting, or the list would call this node missing
		go func() {
			respond(&clusterpb.Response{Result: &clusterpb.Response_ListWorkers{ListWorkers: n.workers.ownWorkers(query)}})
		}()
		return
	}
	if req.GetListCallers() != nil {
		go func() {
			respond(&clusterpb.Response{Result: &clusterpb.Response_ListCallers{ListCallers: n.ownCallers()}})
		}()
		return
	}
	r := n.replica.Load()
	if r == nil {
		respond(failed(replica.NotLeader("this node is starting")))
		return
	}
	switch op := req.Op.(type) {
	case *clusterpb.Request_ReadRound:
		respond(&clusterpb.Response{Result: &clusterpb.Response_ReadRound{ReadRound: &clusterpb.ReadRoundResult{
			Term: r.Term(), WallMs: n.config.Wall().UnixMilli(),
		}}})
	case *clusterpb.Request_Status:
		if m := op.Status.GetSender(); m.GetId() == sender && r.Has(sender) {
			n.updateAddress(m)
		}
		respond(&clusterpb.Response{Result: &clusterpb.Response_Status{Status: n.status(r)}})
	case *clusterpb.Request_Drain:
		go func() {
			if sender == r.Leader() {
				n.draining.forRemoval(ctx, n.config.DrainTime)
			}
			respond(&clusterpb.Response{Result: &clusterpb.Response_Drain{Drain: &clusterpb.DrainResult{}}})
		}()
	case *clusterpb.Request_Cancel:
		n.held.cancel(heldKey{ctx, op.Cancel})
	default:
		n.handleAsLeader(ctx, sender, r, req, respond)
	}
}

// handleAsLeader responds to the requests that only the leader accepts, and only from members.
func (n *Node) handleAsLeader(ctx context.Context, sender string, r *replica.Replica, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	l := r.Leadership()
	if l == nil {
		respond(failed(replica.NotLeader("this node is not the leader")))
		return
	}
	if sender != n.directory.ID && !r.Has(sender) {
		respond(failed(&errcode.Error{Code: codeRemoved}))
		return
	}
	switch op := req.Op.(type) {
	case *clusterpb.Request_Propose:
		n.handlePropose(ctx, sender, l, req, respond)
	case *clusterpb.Request_Receive:
		n.handleReceive(ctx, sender, l, req, respond)
	case *clusterpb.Request_Wait:
		n.handleWait(ctx, sender, l, req, respond)
	case *clusterpb.Request_Read:
		l.Read(op.Read, func(result *fsmpb.QueryResult, err *errcode.Error) {
			n.logRequest("read", sender, req, err)
			if err != nil {
				respond(failed(err))
				return
			}
			respond(&clusterpb.Response{Result: &clusterpb.Response_Read{Read: result}})
		})
	case *clusterpb.Request_Admit:
		go func() { respond(n.admit(l, op.Admit)) }()
	case *clusterpb.Request_RemoveMember:
		go func() { respond(n.removeMember(l, op.RemoveMember.Name)) }()
	case *clusterpb.Request_Transfer:
		go func() { respond(n.transfer(l, op.Transfer.Name)) }()
	default:
		respond(failed(&errcode.Error{Code: errcode.UpgradeUnfinished}))
	}
}

// handlePropose proposes a command, unless a member could not apply it or the disks are too low.
func (n *Node) handlePropose(ctx context.Context, sender string, l *replica.Leadership, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	command := req.GetPropose()
	if !canApply(n.replica.Load(), sender == n.directory.ID, command) {
		respond(failed(&errcode.Error{Code: errcode.UpgradeUnfinished}))
		return
	}
	if n.sendsRejected.Load() && pressure.IsSend(command) {
		err := errDiskLow()
		n.logRequest("propose", sender, req, err)
		respond(failed(err))
		return
	}
	propose := l.Propose
	if req.Patient {
		propose = l.ProposePatiently
	}
	propose(command, deadline(ctx, req), func(result *fsmpb.Result, err *errcode.Error) {
		n.logRequest("propose", sender, req, err)
		if err != nil {
			respond(failed(err))
			return
		}
		respond(&clusterpb.Response{Result: &clusterpb.Response_Propose{Propose: result}})
	})
}

// canApply reports whether all members can apply a command. This node checks its own commands only while it supports a higher
// level than the cluster has.
func canApply(r *replica.Replica, own bool, command []byte) bool {
	level := r.FSM().Level()
	return own && level == fsm.MaxLevel || fsm.Known(command, level)
}

func (n *Node) handleReceive(stream context.Context, sender string, l *replica.Leadership, req *clusterpb.Request, respond func(*clusterpb.Response)) {
	op := req.GetReceive()
	c := &fsmpb.Command{}
	if err := c.UnmarshalVT(op.Command); err != nil || c.GetReceiveMessage() == nil || !canApply(n.replica.Load(), sender == n.directory.ID, op.Command) {
		respond(failed(&errcode.Error{Code: errcode.UpgradeUnfinished}))
		return
	}
	receive := c.GetReceiveMessage()
	wait := time.Duration(min(max(0, op.WaitMs), limits.MaxSubscriptionWait.Milliseconds())) * time.Millisecond
	deletes := len(receive.GetDelete()) > 0
	if deletes { // the results of deletes must not wait
		wait = 0
	}
	arrived := time.Now()
	x := &replica.Receive{
		Queue: receive.GetQueue(), Max: int64(max(1, receive.GetMax())), Command: op.Command, Principal: c.GetPrincipal(),
		Until: arrived.Add(wait), Deadline: deadline(stream, req), Certain: deletes || op.Repeated || receive.GetAttemptId() != "",
	}
	release := func() {}
	if wait > 0 {
		release = n.held.hold(sender == n.directory.ID, heldKey{stream, req.Id}, func() { l.Cancel(x) })
	}
	x.Respond = func(result *fsmpb.Result, err *errcode.Error) {
		release()
		n.logRequest("receive", sender, req, err)
		if err != nil {
			respond(failed(err))
			return
		}
		resp := &clusterpb.Response{Result: &clusterpb.Response_Receive{Receive: result}, Lease: n.leases.measureLease(l, receive, result, arrived)}
		resp.Level = n.Level()
		if sender == n.directory.ID { // the cluster port does it for other members
			n.fillMessages(resp)
		}
		respond(resp)
	}
	l.Receive(x)
}

// fillMessages adds the messages to the response of a receive.
func (n *Node) fillMessages(resp *clusterpb.Response) {
	n.FSM().FillMessages(resp.GetReceive().GetReceive())
}

// deadline returns the deadline of a request, or the zero time. Members forward the remaining time.
func deadline(ctx context.Context, req *clusterpb.Request) time.Time {
	if req.TimeoutMs > 0 {
		return time.Now().Add(time.Duration(req.TimeoutMs) * time.Millisecond)
	}
	d, _ := ctx.Deadline()
	return d
}

func failed(err *errcode.Error) *clusterpb.Response {
	return &clusterpb.Response{Result: &clusterpb.Response_Failure{Failure: failureOf(err)}}
}

// LogLimit limits the number of similar log lines.
type LogLimit = transport.LogLimit

// logRequest logs a request on the leader under the request ID of the client: normally at debug
// level, but louder if the outcome is unknown or the leader is overloaded.
func (n *Node) logRequest(request, sender string, req *clusterpb.Request, err *errcode.Error) {
	loud := err != nil && (err.Unknown || err.Code == CodeOverloaded)
	if !loud && !n.log.IsDebug() {
		return
	}
	result := "ok"
	if err != nil {
		result = err.Code
	}
	args := []any{"request_id", req.RequestId, "request", request, "sender", sender, "outcome", result}
	switch {
	case !loud:
		n.log.Debug("request", args...)
	case err.Unknown:
		n.failures.Log(n.log.Warn, "request failed with an unknown outcome", append(args, "unknown", true, "error", err)...)
	default:
		n.failures.Log(n.log.Info, "request rejected", append(args, "unknown", false, "error", err)...)
	}
}
