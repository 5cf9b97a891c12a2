package httpd

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
)

// lateFollower learns of the end of an upgrade only when it asks the leader.
type lateFollower struct {
	*stateNode
	level uint32
}

func (n *lateFollower) Level() uint32 { return n.level }

func (n *lateFollower) HasLevel(uint32) bool {
	n.level = fsm.MaxLevel
	return true
}

func TestFollowerAsksForTheLevel(t *testing.T) {
	a := newStateAPI(t)
	n := &lateFollower{stateNode: a.server.node.(*stateNode)}
	a.use(n)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, path := range []string{"/v1/cluster", "/v1/jobs?key=k", "/v1/queues?temporary=true"} {
		n.level = fsm.MinLevel
		a.must("GET", path, "")
		if n.level != fsm.MaxLevel {
			t.Errorf("%s has used the old level", path)
		}
	}
	n.level = fsm.MinLevel
	if a.must("GET", "/v1/cluster?consistency=stale", ""); n.level != fsm.MinLevel {
		t.Error("a stale read has asked the leader")
	}
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","KeepSeconds":-1`), 400, fsm.CodeInvalid, "KeepSeconds must")
}
