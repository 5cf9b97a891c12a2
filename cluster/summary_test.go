package cluster

import (
	"testing"
)

func TestSummary(t *testing.T) {
	up := func(names ...string) (members []MemberView) {
		for _, n := range names {
			members = append(members, MemberView{Name: n, Voter: true, Up: true, Ready: true})
		}
		return members
	}
	with := func(members []MemberView, change func(m *MemberView), which ...int) []MemberView {
		for _, i := range which {
			change(&members[i])
		}
		return members
	}
	down := func(m *MemberView) { m.Up, m.Ready = false, false }
	low := func(m *MemberView) { m.DiskLow = true }
	stalled := func(m *MemberView) { m.WritesStalled, m.Ready = true, false }
	learner := func(m *MemberView) { m.Voter, m.Ready = false, false }
	behind := func(m *MemberView) { m.Ready = false }
	for _, test := range []struct {
		leader  string
		members []MemberView
		want    string
	}{
		{"a", up("a", "b", "c"), "Healthy. 3 of 3 voters up. You can lose 1 node."},
		{"a", up("a", "b", "c", "d", "e"), "Healthy. 5 of 5 voters up. You can lose 2 nodes."},
		{"a", up("a", "b", "c", "d"), "Healthy. 4 of 4 voters up. You can lose 1 node."},
		{"a", up("a", "b"), "Healthy. 2 of 2 voters up. You can lose 0 nodes."},
		{"a", up("a"), "Healthy. 1 of 1 voter up. You can lose 0 nodes. With two more nodes, the cluster would survive the loss of one."},
		{"a", with(up("a", "b", "c"), learner, 2), "Healthy. 2 of 2 voters up. You can lose 0 nodes."},
		{"a", with(up("a", "b", "c"), down, 2), "Degraded. 2 of 3 voters up (c is down). You can lose 0 nodes."},
		{"a", with(up("a", "b", "c", "d", "e"), down, 1, 2), "Degraded. 3 of 5 voters up (b and c are down). You can lose 0 nodes."},
		{"", with(up("a", "b", "c"), down, 1, 2), "No leader. 1 of 3 voters up, 2 are needed: b and c are down."},
		{"", with(up("a", "b"), down, 1), "No leader. 1 of 2 voters up, 2 are needed: b is down."},
		{"", up("a", "b", "c"), "No leader. 3 of 3 voters up, 2 are needed: an election is in progress, or the nodes cannot reach each other."},
		{"a", with(up("a", "b", "c"), low, 1), "Degraded. 3 of 3 voters up. You can lose 1 node. Disk low on b."},
		{"a", with(up("a", "b", "c"), low, 1, 2), "Degraded. 3 of 3 voters up. You can lose 1 node. Disk low on b and c: the cluster rejects sends until most nodes have free space."},
		{"a", with(with(up("a", "b", "c", "d"), learner, 3), low, 1, 3), "Degraded. 3 of 3 voters up. You can lose 1 node. Disk low on b and d."},
		{"a", with(up("a", "b", "c"), stalled, 0), "Stalled. 3 of 3 voters up. You can lose 0 nodes. Writes through a have failed for ten seconds or more."},
		{"a", with(with(up("a", "b", "c"), down, 2), stalled, 0),
			"Degraded. 2 of 3 voters up (c is down). You can lose 0 nodes. Stalled. Writes through a have failed for ten seconds or more."},
		{"a", with(with(up("a", "b", "c"), low, 1), stalled, 0),
			"Degraded. 3 of 3 voters up. You can lose 0 nodes. Stalled. Writes through a have failed for ten seconds or more. Disk low on b."},
		{"a", with(up("a", "b", "c"), behind, 1), "Degraded. 3 of 3 voters up. You can lose 0 nodes. b has not caught up with the leader."},
		{"", nil, "Not in the cluster yet: this node does not know the members."},
	} {
		if got := summary(View{Leader: test.leader, Members: test.members}); got != test.want {
			t.Errorf("got  %s\nwant %s", got, test.want)
		}
	}
}
