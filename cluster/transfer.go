package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// transferTimeout includes waiting for the commands in flight.
const transferTimeout = 8 * time.Second

// transfer transfers the leadership to the member with this name, or to the most up-to-date voter.
// It runs on the leader and returns the name of the new leader.
func (n *Node) transfer(l *replica.Leadership, name string) *clusterpb.Response {
	r := n.replica.Load()
	ctx, cancel := context.WithTimeout(r.Context(), transferTimeout)
	defer cancel()
	if name != n.directory.Name {
		target, err := n.findTarget(ctx, r, name)
		if err == nil {
			err = l.TransferTo(ctx, target, nameOf(target))
		}
		if err != nil {
			return failed(err)
		}
	}
	leader := nameOf(r.Leader())
	if name == n.directory.Name && leader != name {
		return failed(replica.NotLeader("this node is no longer the leader"))
	}
	if leader == "" || name != "" && leader != name || name == "" && leader == n.directory.Name {
		return failed(&errcode.Error{ // the target may still become the leader
			Code: replica.CodeTransferUnknown, Unknown: true, Names: []string{cmp.Or(name, "another member")},
			Cause: errors.New("the leader is now " + cmp.Or(leader, "unknown")),
		})
	}
	return &clusterpb.Response{Result: &clusterpb.Response_Transfer{Transfer: &clusterpb.TransferResult{Leader: leader}}}
}

// findTarget returns the ID of the voter with this name, or of the most up-to-date voter. It fails
// if that voter cannot lead now.
func (n *Node) findTarget(ctx context.Context, r *replica.Replica, name string) (id string, err *errcode.Error) {
	if name == "" {
		if id, _ = n.transferTarget(ctx, r); id == "" {
			return "", &errcode.Error{Code: CodeNoOtherVoter}
		}
		return id, nil
	}
	members := r.Members()
	named, _ := splitByName(members, name)
	if len(named) == 0 {
		return "", errNoMember(name, members)
	}
	i := slices.IndexFunc(named, func(m replica.Member) bool { return m.Voter })
	if i < 0 && n.isStandby(named[0]) {
		return "", &errcode.Error{Code: CodeTargetStandby, Names: []string{name}}
	}
	if i < 0 {
		return "", &errcode.Error{Code: CodeTargetNotVoter, Names: []string{name}}
	}
	switch s := n.ask(ctx, named[i].ID); {
	case s == nil:
		return "", &errcode.Error{Code: CodeTargetDown, Names: []string{name}}
	case s.Draining:
		return "", &errcode.Error{Code: CodeTargetStopping, Names: []string{name}}
	case s.DiskLow: // it would transfer the leadership again
		return "", &errcode.Error{Code: CodeTargetDiskLow, Names: []string{name}, Count: s.DiskFree >> 20, Limit: s.DiskReserve >> 20}
	case s.Damaged:
		return "", &errcode.Error{Code: CodeTargetDamaged, Names: []string{name}}
	}
	return named[i].ID, nil
}

// transferTarget returns the most up-to-date other voter that responds. It prefers voters with a
// low handicap. id is "" if there is none.
func (n *Node) transferTarget(ctx context.Context, r *replica.Replica) (id string, status *clusterpb.StatusResult) {
	for _, voter := range r.Voters() {
		if voter == n.directory.ID {
			continue
		}
		s := n.ask(ctx, voter)
		if s == nil || s.Draining {
			continue
		}
		if status == nil || handicapOf(s) < handicapOf(status) || handicapOf(s) == handicapOf(status) && s.LastIndex > status.LastIndex {
			id, status = voter, s
		}
	}
	return id, status
}

// ask is poll with the short timeout of a leadership transfer.
func (n *Node) ask(ctx context.Context, id string) *clusterpb.StatusResult {
	ctx, cancel := context.WithTimeout(ctx, transferPingTimeout)
	defer cancel()
	return n.poll(ctx, id)
}

// transferPingTimeout is how fast the target of a transfer must respond. A transfer to a member
// that is down may never end (hashicorp/raft#696).
const transferPingTimeout = 200 * time.Millisecond

// Draining reports whether the node is stopping, or is about to be removed.
func (n *Node) Draining() bool { return n.draining.isOn() }

// Drain prepares the node for Close. The node is no longer ready, long polls end, and a leader
// transfers the leadership. The node still forwards requests. If it is elected again, call Drain
// again.
func (n *Node) Drain(ctx context.Context) {
	n.draining.forShutdown()
	r := n.replica.Load()
	if r == nil {
		return
	}
	l := r.Leadership()
	if l == nil || n.drainedTerm.Swap(l.Term()) == l.Term() { // one attempt in each term
		return
	}
	target, _ := n.transferTarget(ctx, r)
	if target == "" {
		n.log.Info("no other voter is up, so the leadership stays here")
		return
	}
	if err := l.TransferTo(ctx, target, nameOf(target)); err != nil && err.Code != codeNotLeader {
		n.log.Warn("leadership transfer failed", "to", target, "error", err)
	}
}
