package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// removeMember removes all incarnations of a member from the configuration. It runs on the leader.
// To remove itself, the leader first transfers the leadership. Removals run one at a time, because
// two of them together could cost the quorum.
func (n *Node) removeMember(l *replica.Leadership, name string) *clusterpb.Response {
	c := l.LockConfiguration()
	defer c.Unlock()
	r := n.replica.Load()
	ctx, cancel := context.WithTimeout(r.Context(), transferTimeout)
	defer cancel()
	leaving, staying := splitByName(c.Members, name)
	if len(leaving) == 0 {
		return failed(errNoMember(name, c.Members))
	}
	up := membersUp(n.ClusterNow(ctx))
	if err := removalRisk(name, leaving, staying, up); err != nil {
		return failed(err)
	}
	if slices.ContainsFunc(leaving, func(m replica.Member) bool { return m.ID == n.directory.ID }) {
		target, _ := n.transferTarget(ctx, r)
		if target == "" {
			return failed(&errcode.Error{Code: CodeNoOtherVoter})
		}
		if err := l.TransferTo(ctx, target, nameOf(target)); err != nil {
			return failed(err)
		}
		return failed(replica.NotLeader(name + " has transferred the leadership before its removal"))
	}
	if i := slices.IndexFunc(leaving, func(m replica.Member) bool { return m.Voter && up[m.ID] }); i >= 0 {
		// Load balancers need time to notice that the node is not ready. A node that fails to answer is removed anyway.
		draining, cancel := context.WithTimeout(r.Context(), maxRemovalDrain+time.Second)
		defer cancel()
		_, _ = n.port.Call(draining, leaving[i].ID, &clusterpb.Request{Op: &clusterpb.Request_Drain{Drain: &clusterpb.Drain{}}})
		if err := removalRisk(name, leaving, staying, membersUp(n.ClusterNow(r.Context()))); err != nil {
			return failed(err)
		}
	}
	err := removeAll(leaving, func(id string) *errcode.Error {
		n.log.Info("removing a member", "id", id)
		n.config.step("remove")
		return c.Remove(id)
	})
	if err != nil {
		return failed(err)
	}
	n.config.step("removed")
	return &clusterpb.Response{Result: &clusterpb.Response_RemoveMember{RemoveMember: &clusterpb.RemoveMemberResult{}}}
}

func membersUp(v View) map[string]bool {
	up := map[string]bool{}
	for _, m := range v.Members {
		up[m.ID] = m.Up
	}
	return up
}

// removeAll removes the incarnations of a member. If one is removed and the next one fails, the
// outcome is unknown.
func removeAll(leaving []replica.Member, remove func(id string) *errcode.Error) *errcode.Error {
	for i, m := range leaving {
		err := remove(m.ID)
		switch {
		case err != nil && i == 0:
			return err
		case err != nil:
			return replica.OutcomeUnknown(fmt.Sprintf("%s was removed and %s may not be", leaving[0].ID, m.ID))
		}
	}
	return nil
}

// splitByName separates the members with this name from the others.
func splitByName(members []replica.Member, name string) (leaving, staying []replica.Member) {
	for _, m := range members {
		if nameOf(m.ID) == name {
			leaving = append(leaving, m)
		} else {
			staying = append(staying, m)
		}
	}
	return leaving, staying
}

// removalRisk returns an error if the remaining voters would have no quorum. Non-voters can always be removed.
func removalRisk(name string, leaving, staying []replica.Member, up map[string]bool) *errcode.Error {
	isVoter := func(m replica.Member) bool { return m.Voter }
	if !slices.ContainsFunc(leaving, isVoter) {
		return nil
	}
	voters, down := 0, []string{name}
	for _, m := range staying {
		if !m.Voter {
			continue
		}
		voters++
		if !up[m.ID] {
			down = append(down, nameOf(m.ID))
		}
	}
	if voters == 0 {
		return &errcode.Error{Code: CodeOnlyVoter, Names: []string{name}}
	}
	needed, responding := voters/2+1, voters-(len(down)-1)
	if responding >= needed {
		return nil
	}
	return &errcode.Error{Code: CodeVotersDown, Names: down, Count: uint64(responding), Limit: uint64(needed)}
}

func errNoMember(name string, members []replica.Member) *errcode.Error {
	var names []string
	for _, m := range members {
		names = append(names, nameOf(m.ID))
	}
	slices.Sort(names)
	return &errcode.Error{Code: CodeNoSuchMember, Names: append([]string{name}, slices.Compact(names)...)}
}
